// Two holders access the account of docs/fencing.md, as in client/python/tests/on_postgres.py.
import assert from "node:assert/strict";
import pg from "pg";
import { OldTokenError, Row } from "redfence";

const db = new pg.Client();
await db.connect();
const [old, current] = [7, 8].map((token) => new Row(db, "account", 1, token));
await db.query("BEGIN");
await current.read("balance");
await db.query("ROLLBACK");
await old.write({ balance: 110 });
await assert.rejects(current.write({ balance: 110 }), OldTokenError);
await current.read("id"); // raises the fence again, but the balance is still stale
await assert.rejects(current.write({ balance: 110 }), OldTokenError);
assert.deepEqual(await current.read("balance"), { balance: "110" });
await current.write({ balance: 115 });
await current.write({ balance: 120 });
await assert.rejects(old.write({ balance: 0 }), OldTokenError);
await db.end();
