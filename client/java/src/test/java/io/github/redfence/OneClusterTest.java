package io.github.redfence;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.redfence.OneCluster.Answer;
import io.github.redfence.OneCluster.Refusal;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The rule that chooses a cluster. */
class OneClusterTest {
    /** Each character is an address: a letter is its cluster, in lower case if the node is alone. "-" is silent, and "?" is pending. */
    private static String choose(String addresses) {
        List<Answer> answers = Stream.of(addresses.split("")).filter(each -> !each.equals("?"))
            .map(each -> new Answer("node", each.equals("-") ? null : each.toUpperCase(), each.matches("[a-z]"))).toList();
        return OneCluster.choose(answers, addresses.length(), addresses.length() - answers.size());
    }

    @Test
    void mostAddressesDecide() {
        for (String addresses : List.of("A", "a", "aa", "AA?", "A--", "bAA", "BAA", "aA-", "AAAB?")) {
            assertEquals("A", choose(addresses), addresses);
        }
    }

    @Test
    void nothingIsChosenWhileAnswersAreMissing() {
        for (String addresses : List.of("???", "---", "A?", "A-?", "AB?", "aa?", "AAB?")) {
            assertEquals(null, choose(addresses), addresses);
        }
    }

    @Test
    void tiesAndUnconfirmedNodesAreRefused() {
        Map.of("AB", "different clusters", "Ab-", "different clusters", "aaB", "different clusters", "a--", "by itself", "aa-", "by itself")
            .forEach((addresses, reason) ->
                assertTrue(assertThrows(Refusal.class, () -> choose(addresses), addresses).getMessage().contains(reason), addresses));
    }

    @Test
    void choiceIsForLife() {
        var one = new OneCluster();
        assertThrows(Refusal.class, () -> one.require(new Answer("new", "", true)));
        one.require(new Answer("first", "A", true));
        one.require(new Answer("older server", null, true));
        one.new Survey(1).add(new Answer("stray", "B", false));
        Refusal refusal = assertThrows(Refusal.class, () -> one.require(new Answer("stray", "B", false)));
        assertTrue(refusal.getMessage().contains("restart the program") && Errors.retryable(refusal));
    }
}
