// The rule by which a client chooses its cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import { answerOf, Choice, choose } from "../dist/cluster.cjs";

// A letter is a cluster, and "-" is a silent address. After "+" comes the address of a member. The second address is host1, or ip1.
const answer = (word, i) => ({ address: `host${i}`, cluster: word[0].replace("-", ""), members: word.split("+").slice(1) });
const resolved = new Map([["host1", ["ip1"]], ["alias", ["ip1"]]]);

for (const [want, lists] of [
  ["a", ["a", "a a -", "b a a", "a+host1 -", "a+ip1 -", "a+alias -", "a+host1 - b"]],
  [undefined, ["- -", "a -", "a - -", "a b -", "a a b b", "a+other -", "a+host1 b", "a+host1 - b+host1"]],
]) {
  for (const list of lists) {
    test(`the answers ${list} give ${want}`, () => assert.equal(choose(list.split(" ").map(answer), resolved), want));
  }
}

test("a client keeps its cluster, and uses a server that reports none", () => {
  const choice = new Choice();
  assert.throws(() => choice.check(answer("-")), /no cluster yet/);
  choice.check(answerOf("node", ["redfence_cluster", "a"]));
  assert.throws(() => choice.check(answer("b")), /restart the program/);
  choice.check(answerOf("node", ["server", "redis"]));
  assert.equal(choice.cluster, "a");
});
