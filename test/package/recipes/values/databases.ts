/** A real PostgreSQL in this process, and the clients that users call it with. */
import { PGlite } from "@electric-sql/pglite";
import { PGLiteSocketServer } from "@electric-sql/pglite-socket";
import { drizzle } from "drizzle-orm/node-postgres";
import { pgTable, serial, text, timestamp } from "drizzle-orm/pg-core";
import pg from "pg";
import { DataTypes, Sequelize } from "sequelize";
import { afterAll } from "vitest";
import { findPort } from "../../../../src/launcher/ports.ts";

export const pglite = await PGlite.create();
await pglite.exec(`
  CREATE TABLE users (id serial PRIMARY KEY, name text, born timestamp);
  INSERT INTO users (name, born) VALUES ('Ada', '1815-12-10');`);

const port = await findPort();
const server = new PGLiteSocketServer({ db: pglite, host: "127.0.0.1", port, maxConnections: 10 });
await server.start();
const url = `postgres://postgres@127.0.0.1:${port}/postgres`;

export const pool = new pg.Pool({ connectionString: url, max: 1 });

export const orm = drizzle(pool);
export const users = pgTable("users", { id: serial().primaryKey(), name: text(), born: timestamp() });

export const sequelize = new Sequelize(url, { logging: false, pool: { max: 1 } });
export const User = sequelize.define("user", { name: DataTypes.TEXT, born: DataTypes.DATE }, { timestamps: false });

afterAll(async () => {
  await Promise.all([pool.end(), sequelize.close()]);
  await server.stop();
  await pglite.close();
});
