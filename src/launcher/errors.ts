/** Errors that a launcher explains in one line. Any other error is a bug, and is printed in full. */
import { CommandError } from "../program/errors.ts";

export class LauncherError extends CommandError {}

/** Another program listens at the address of a socket. */
export class AddressInUse extends LauncherError {}
