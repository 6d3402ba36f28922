// A fence for a row of a table in PostgreSQL.

import { OldTokenError } from "./errors.cjs";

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
 * Outside a transaction a paused client blocks no other client.
 *
 * A rollback undoes the fence of a read. Writes then throw OldTokenError until the object has repeated all its reads. Use one
 * object at a time for a row: it can't tell its own fence from one that another statement has raised to the same token.
 */
export class Row {
  /** The columns that were read, and whether the fence of each read may still stand. */
  readonly #reads = new Map<string, boolean>();

  constructor(readonly db: Queryable, readonly table: string, readonly key: unknown, readonly token: number, readonly options: RowOptions = {}) {}

  /** Raises the fence to the token, and returns the columns as the driver's row. Throws OldTokenError. */
  async read<T = Record<string, unknown>>(...columns: string[]): Promise<T> {
    const raised = [...this.#reads.values()].includes(true);
    const row = await this.#update({}, columns, raised).catch((error: unknown) => {
      if (!raised || !(error instanceof OldTokenError)) throw error;
      return this.#update({}, columns, false); // the earlier reads are stale now, but the token may be valid
    });
    for (const column of columns.length > 0 ? columns : [""]) this.#reads.set(column, true);
    return row as T;
  }

  /**
   * Sets the columns. After a read this requires that read's fence; otherwise it raises the fence.
   * Throws OldTokenError; after an error of the driver the outcome is unknown.
   */
  async write(values: Record<string, unknown>): Promise<void> {
    if ([...this.#reads.values()].includes(false)) {
      throw new OldTokenError(`token ${this.token} is old, or a read of ${this.table} was rolled back and not repeated`);
    }
    await this.#update(values, [], this.#reads.size > 0);
  }

  async #update(values: Record<string, unknown>, returning: string[], raised: boolean): Promise<unknown> {
    const { keyColumn = "id", tokenColumn = "token" } = this.options;
    if (!Number.isSafeInteger(this.token) || this.token < 1) throw new TypeError(`not a fencing token: ${this.token}`);
    for (const name of [this.table, keyColumn, tokenColumn, ...Object.keys(values), ...returning]) {
      if (typeof name !== "string" || !IDENTIFIER.test(name)) throw new TypeError(`not an SQL identifier: ${JSON.stringify(name)}`);
    }
    const assignments = [...Object.keys(values).map((column, i) => `${column} = $${i + 3}`), `${tokenColumn} = $1`].join(", ");
    const condition = `${keyColumn} = $2 AND (${raised ? `${tokenColumn} = $1` : `${tokenColumn} IS NULL OR ${tokenColumn} <= $1`})`;
    const statement = `UPDATE ${this.table} SET ${assignments} WHERE ${condition} RETURNING ${returning.join(", ") || 1}`;
    const { rows } = await this.db.query(statement, [this.token, this.key, ...Object.values(values)]);
    if (rows.length > 0) return rows[0];
    for (const column of this.#reads.keys()) this.#reads.set(column, false);
    throw new OldTokenError(`token ${this.token} is old, its read was rolled back, or ${this.table} has no row ${String(this.key)}`);
  }
}
