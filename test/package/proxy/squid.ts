/** Runs Debian's squid as a company's proxy. It demands a password, and opens tunnels to one host, which only it resolves. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { daemon } from "../../interop/services/programs.ts";

/** Only root has this folder on the PATH. */
export const squidProgram = "/usr/sbin/squid";

export const squid = {
  address: "127.0.0.1:3128",
  user: "ann",
  password: "s3cret@/#",
  allowedHost: "synod.test",
} as const;

/** Call it only without a network. squid ends with the namespace. */
export async function startSquid(directory: string): Promise<void> {
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), `${text}\n`);
    return join(directory, name);
  };
  const hash = execFileSync("openssl", ["passwd", "-apr1", squid.password], { encoding: "utf8" }).trim();

  const configuration = `
http_port ${squid.address}
hosts_file ${write("hosts", `127.0.0.1 ${squid.allowedHost}`)}
dns_nameservers 127.0.0.1
udp_incoming_address 127.0.0.1
visible_hostname localhost
pinger_enable off
netdb_filename none
pid_filename none
access_log none
cache_log /dev/null
cache deny all
max_filedescriptors 1024
auth_param basic program /usr/lib/squid/basic_ncsa_auth ${write("passwords", `${squid.user}:${hash}`)}
acl employees proxy_auth REQUIRED
acl allowed dstdomain -n ${squid.allowedHost}
http_access deny !employees
http_access allow CONNECT allowed
http_access deny all`;

  // The name keeps its shared memory apart from that of another squid on this machine.
  const flags = ["-N", "-d", "1", "-n", `synod${Date.now()}`, "-f", write("squid.conf", configuration)];
  await daemon(squidProgram, flags).says(/Accepting HTTP Socket connections/);
}
