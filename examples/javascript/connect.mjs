// connect.mjs: the client. It retries safely.
import { Synod } from "synod";

export const synod = new Synod(process.env.SYNOD_URL ?? "http://127.0.0.1:8787", { token: process.env.SYNOD_TOKEN });
