// A fence for a row of a table in PostgreSQL.

import { OldTokenError } from "./errors.js";

const PART = String.raw`(?:[\p{L}_][\p{L}\p{N}_]*|"[^"\0]+")`;
const IDENTIFIER = new RegExp(String.raw`^${PART}(?:\.${PART})*$`, "u");

/** A Pool or a Client of the package pg, or anything with such a query method. */
export interface Queryable {
  query(statement: string, values: unknown[]): Promise<{ rows: unknown[] }>;
}

export interface RowOptions {
  /** The column of the primary key, by default "id". */
  keyColumn?: string;
  /** The bigint column with the highest token that the row has seen, or NULL. By default "token". */
  tokenColumn?: string;
}

/**
 * Gives the holder of an exclusive lock fenced access to the row of a table whose primary key is key.
 * Each method executes one statement. Outside a transaction a paused client blocks no other client.
 */
export class Row {
  constructor(readonly db: Queryable, readonly table: string, readonly key: unknown, readonly token: number, readonly options: RowOptions = {}) {}

  /** Raises the fence to the token, and returns the columns as the driver's row. Throws OldTokenError. */
  async read<T = Record<string, unknown>>(...columns: string[]): Promise<T> {
    return (await this.#update({}, columns)) as T;
  }

  /** Raises the fence and sets the columns. Throws OldTokenError; after an error of the driver the outcome is unknown. */
  async write(values: Record<string, unknown>): Promise<void> {
    await this.#update(values, []);
  }

  async #update(values: Record<string, unknown>, returning: string[]): Promise<unknown> {
    const { keyColumn = "id", tokenColumn = "token" } = this.options;
    if (!Number.isSafeInteger(this.token) || this.token < 1) throw new TypeError(`not a fencing token: ${this.token}`);
    for (const name of [this.table, keyColumn, tokenColumn, ...Object.keys(values), ...returning]) {
      if (typeof name !== "string" || !IDENTIFIER.test(name)) throw new TypeError(`not an SQL identifier: ${JSON.stringify(name)}`);
    }
    const assignments = [...Object.keys(values).map((column, i) => `${column} = $${i + 3}`), `${tokenColumn} = $1`].join(", ");
    const condition = `${keyColumn} = $2 AND (${tokenColumn} IS NULL OR ${tokenColumn} <= $1)`;
    const statement = `UPDATE ${this.table} SET ${assignments} WHERE ${condition} RETURNING ${returning.join(", ") || 1}`;
    const { rows } = await this.db.query(statement, [this.token, this.key, ...Object.values(values)]);
    if (rows.length === 0) throw new OldTokenError(`token ${this.token} is old, or ${this.table} has no row ${String(this.key)}`);
    return rows[0];
  }
}
