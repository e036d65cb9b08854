/** Keeps this process and its children away from what the developer uses for a real deployment. */
export function leaveDeveloperSettings(): void {
  // The servers that tests start would ask for that deployment's token.
  delete process.env["SYNOD_TOKEN"];
  delete process.env["SYNOD_TOKEN_NEXT"];
  // No directory can be made below a file. So no command finds the developer's list of backups, or adds to it.
  process.env["XDG_STATE_HOME"] = import.meta.filename;
}
