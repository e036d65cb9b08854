/** The interface of the transport: the methods of objects that can be called, and the addresses of objects. */

/** The callable methods of all objects. Each takes and returns text. */
export type Port =
  | "acceptor"
  | "acceptor-status"
  | "peer"
  | "client"
  | "replica-place"
  | "clock"
  | "checker"
  | "checker-status";

/** Identifies an object. Sent with every call, because an object does not always know its own name. */
export interface ObjectAddress {
  readonly namespace: string;
  readonly region: string;
  /** Only of a standby Checker: the region whose checks it runs if that region's Checker is silent (SPEC S10). */
  readonly standbyFor?: string;
}

/** The name of an object among those of its class. */
export const objectName = ({ namespace, region, standbyFor }: ObjectAddress): string =>
  standbyFor === undefined ? `${namespace}/${region}` : `${namespace}/${region}/${standbyFor}`;

export interface Transport {
  /**
   * @param timeoutMs the timeout of the call.
   * @returns null when the call failed or timed out. It may have been carried out nevertheless.
   */
  call(port: Port, address: ObjectAddress, payload: string, timeoutMs: number): Promise<string | null>;
}
