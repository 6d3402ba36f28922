// What the fence refuses before it reaches a database. tests/fence runs it on PostgreSQL.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Row } from "redfence";

const db = { query: assert.fail };

test("only a token passes", async () => {
  for (const token of [undefined, null, NaN, 0, -1, 9.5, 2 ** 53, true, "9", [9]]) {
    await assert.rejects(new Row(db, "account", 1, token).read("balance"), /not a fencing token/);
    await assert.rejects(new Row(db, "account", 1, token).write({ balance: 0 }), /not a fencing token/);
  }
});

test("a name is not SQL", async () => {
  for (const name of ["balance = 0 --", "", '"a"b"', "a\n", "a, b"]) {
    await assert.rejects(new Row(db, "account", 1, 7).write({ [name]: 0 }), /not an SQL identifier/);
    await assert.rejects(new Row(db, name, 1, 7).read(), /not an SQL identifier/);
    await assert.rejects(new Row(db, "account", 1, 7, { tokenColumn: name }).read(), /not an SQL identifier/);
  }
});
