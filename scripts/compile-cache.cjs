// Lets Node keep the launcher's modules without their types, and compiled. Node compares each source with its kept form.
// This file is plain JavaScript, because the first TypeScript file that is not kept makes Node load its type stripper.
const { enableCompileCache } = require("node:module");
const { join } = require("node:path");

// The variable reaches the launcher's child processes.
process.env.NODE_COMPILE_CACHE ??= join(__dirname, "../node_modules/.cache/compiled");
enableCompileCache();
