package io.github.redfence;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.redfence.OneCluster.Answer;
import io.github.redfence.OneCluster.Refusal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The rule that chooses a cluster. */
class OneClusterTest {
    /** Each word is an address: its cluster or "-" if it is silent, and "+" before each member. The second is host1, or ip1. */
    private static String choose(String list) {
        List<Answer> answers = new ArrayList<>();
        for (String word : list.split(" ")) {
            List<String> parts = List.of(word.split("\\+"));
            answers.add(new Answer("host" + answers.size(), word.equals("-") ? null : parts.getFirst(), parts.subList(1, parts.size())));
        }
        return OneCluster.choose(answers, Map.of("host1", List.of("ip1")));
    }

    @Test
    void mostAddressesDecide() {
        for (String list : List.of("A", "A A -", "B A A", "A+host1 -", "A+ip1 -", "A+host1 - B")) {
            assertEquals("A", choose(list), list);
        }
    }

    @Test
    void halfIsNotEnough() {
        for (String list : List.of("- -", "A -", "A - -", "A B -", "A A B B", "A+other -", "A+host1 B", "A+host1 - B+host1")) {
            assertEquals(null, choose(list), list);
        }
    }

    @Test
    void choiceIsForLife() {
        var one = new OneCluster();
        assertThrows(Refusal.class, () -> one.require(new Answer("new", "", List.of())));
        one.require(new Answer("first", "A", List.of()));
        one.require(new Answer("older server", null, List.of()));
        one.new Survey(List.of(), null).add(new Answer("stray", "B", List.of()));
        Refusal refusal = assertThrows(Refusal.class, () -> one.require(new Answer("stray", "B", List.of())));
        assertTrue(refusal.getMessage().contains("restart the program") && Errors.retryable(refusal));
    }
}
