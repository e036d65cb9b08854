// Stops an older Node with one sentence, before it fails at some syntax or function. So this file is plain JavaScript.
// The scripts of package.json load it first, and the packed command and `synod/testing` begin with it.
// Bun and Deno only imitate a version.
if (parseInt(process.versions.node, 10) < 26 && !process.versions.bun && !process.versions.deno) {
  console.error("synod: this needs Node 26 or newer, but runs on Node " + process.versions.node);
  process.exit(1);
}
