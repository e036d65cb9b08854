/** Explains why a program cannot listen on an address. */
import { CommandError } from "./errors.ts";

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

const reasons: Readonly<Record<string, string>> = {
  EADDRINUSE: "the port is in use",
  EACCES: "ports below 1024 need root or CAP_NET_BIND_SERVICE",
  EADDRNOTAVAIL: "this machine has no such address",
};

export function cannotListen({ address, port }: Endpoint, error: unknown): CommandError {
  const { code, message } = error as { readonly code?: string; readonly message: string };
  return new CommandError(`cannot listen on ${address}:${port}: ${reasons[code ?? ""] ?? message}`);
}
