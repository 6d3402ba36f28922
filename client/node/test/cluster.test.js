// The rule by which a client chooses its cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import { answerOf, Choice, choose } from "../dist/cluster.cjs";

// A letter is a cluster, with "!" if its node is alone. "0" has no cluster yet, "-" is silent, and "?" can still answer.
const answer = (word) => (/[-?]/.test(word) ? undefined : { address: "node", cluster: word.replace(/[!0]/, ""), alone: word.endsWith("!") });

for (const [list, want] of [
  ["a a ?", "a"],
  ["b! a a", "a"],
  ["b a a", "a"],
  ["a - 0", "a"],
  ["a! a -", "a"],
  ["a! a!", "a"],
  ["a ? -", undefined],
  ["a b ?", undefined],
  ["a! a! ?", undefined],
  ["a b -", /different clusters \(a at node, b at node\)/],
  ["a! a! b", /different clusters/],
  ["a! - -", /cluster by itself/],
  ["0 -", /no address/],
]) {
  test(`the answers ${list} give ${want}`, () => {
    const words = list.split(" ");
    const result = choose(words.map(answer), words.filter((word) => word === "?").length);
    if (want instanceof RegExp) assert.match(result.message, want);
    else assert.equal(result, want);
  });
}

test("a client keeps its cluster, and uses a server that reports none", () => {
  const choice = new Choice();
  assert.throws(() => choice.check(answer("0")), /no cluster yet/);
  choice.check(answerOf("node", ["redfence_cluster", "a", "redfence_members", 3]));
  assert.throws(() => choice.check(answer("b")), /restart the program/);
  choice.check(answerOf("node", ["server", "redis"]));
  assert.equal(choice.cluster, "a");
});
