/** Uses each verb of the command against a server. Each scenario has the namespace of its name. */
import { Issuer } from "../../support/issuer.ts";
import { withServer, type Scenarios } from "./installation.ts";

/** A program that holds a lock or a seat until it is stopped. */
const holder = "sh -c 'echo holding; exec sleep 600'";

export const verbs: Scenarios = {
  async decisions(shell) {
    const waiter = shell.start("synod decide colour --wait 600");
    await shell.run("synod decide colour blue", /^blue$/);
    await shell.run("synod decide colour", /^blue$/);
    await waiter.prints(/^blue$/m);
    await waiter.succeeds();
    await shell.run("synod decisions", /colour.*blue/);
  },

  async keys(shell) {
    await shell.run("synod kv put a blue");
    const watch = shell.start("synod watch a --initial");
    await watch.prints(/blue/);
    shell.write("txn.json", '{"then":[{"put":{"key":"a","value":"green"}}]}');
    await shell.run("synod txn txn.json");
    await watch.prints(/green/);
    await watch.stop();
    await shell.run("synod kv get a", /^green$/);
    await shell.run("synod kv add visits --by 3", /^3$/);
    await shell.run("synod kv list", /visits/);
    await shell.run("synod kv history a", /blue[^]*green/);
    await shell.run("synod kv delete a");
    await shell.run("synod compact 3");
  },

  async copies(shell) {
    await shell.run("synod kv put orders/1 tea");
    await shell.run("synod export --output keys.json");
    await shell.run("synod import keys.json --namespace imported");
    await shell.run("synod move orders/ --namespace imported --to moved");
    await shell.run("synod backup backups --namespace moved");
    await shell.run("synod backup list backups", /1 key/);
    await shell.run("synod backup verify backups");
    await shell.run("synod restore backups --from moved --namespace restored");
    await shell.run("synod kv get orders/1 --namespace restored", /^tea$/);
  },

  async locks(shell) {
    await shell.run("synod lock deploy --ttl 600 -- echo locked", /^locked$/);
    const lock = shell.start(`synod lock deploy --ttl 600 --owner ada -- ${holder}`);
    await lock.prints(/holding/);
    await shell.run("synod locks list", /deploy/);
    await shell.run("synod locks get deploy", /ada/);
    await shell.run("synod locks break deploy");
    await lock.stop();
  },

  async elections(shell) {
    const leader = shell.start(`synod elect primary --ttl 600 --value ada -- ${holder}`);
    await leader.prints(/holding/);
    const watch = shell.start("synod elections watch primary");
    await watch.prints(/ada/);
    await watch.stop();
    await shell.run("synod elections list", /primary/);
    await shell.run("synod elections get primary", /ada/);
    await shell.run("synod elections break primary");
    await leader.stop();
  },

  async leases(shell) {
    await shell.run("synod lease --ttl 600 -- echo leased", /^leased$/);
    await shell.run("synod leases grant 77 --ttl 600");
    await shell.run("synod leases list", /77/);
    for (const verb of ["get", "renew", "revoke"]) await shell.run(`synod leases ${verb} 77`);
  },

  async limits(shell) {
    for (const verb of ["take", "peek"]) await shell.run(`synod limit ${verb} login --limit 5 --per 3600`, /4/);
    await shell.run("synod limit list", /login/);
    await shell.run("synod limit refund login", /true/);
    await shell.run("synod limit reset login");
  },

  async jobs(shell) {
    await shell.run("synod queue set mail --lease 600");
    await shell.run("synod queue pause mail");
    const id = await shell.run(`synod enqueue mail '"hello"' --key ada`);
    await shell.run("synod queue find mail ada", /hello/);
    for (const verb of ["get", "cancel", "retry", "promote"]) await shell.run(`synod job ${verb} ${id}`);
    await shell.run("synod queue list", /mail/);
    for (const verb of ["get", "jobs", "retry", "resume"]) await shell.run(`synod queue ${verb} mail`);
    const worker = shell.start("synod work mail -- echo sent");
    await shell.run(`synod job wait ${id}`, /sent/);
    await worker.stop();
    await shell.run("synod queue clear mail --state done");
    await shell.run("synod queue delete mail");
  },

  async schedules(shell) {
    await shell.run("synod schedule put report '0 9 * * *' --zone Europe/Berlin --queue reports");
    await shell.run("synod schedule list", /report/);
    for (const verb of ["get", "pause", "resume", "start", "delete"]) await shell.run(`synod schedule ${verb} report`);
  },

  async workflows(shell) {
    const steps = { paid: { event: "paid" }, ship: { queue: "ship", each: "input.items", after: ["paid"] } };
    shell.write("order.json", JSON.stringify({ steps }));
    await shell.run("synod workflow put order order.json");
    await shell.run("synod workflow get order", /ship/);
    await shell.run("synod workflow list", /order/);
    const id = await shell.run(`synod run start order '{"items":["tea"]}' --key ada`);
    await shell.run("synod run list order", /ada/);
    await shell.run("synod run find order ada", /running/);
    for (const verb of ["get", "cancel", "retry"]) await shell.run(`synod run ${verb} ${id}`);
    await shell.run(`synod run send ${id} paid 1`);
    const worker = shell.start("synod work ship -- echo shipped");
    await shell.run(`synod run wait ${id}`);
    await worker.stop();
    await shell.run(`synod run parts ${id} ship`, /shipped/);
    await shell.run("synod workflow delete order");
  },

  async services(shell) {
    const checks = [{ kind: "ttl", id: "beat", ttl: 600 }];
    shell.write("web.json", JSON.stringify({ address: "127.0.0.1", port: 8080, checks }));
    await shell.run("synod instance put web web-1 web.json");
    await shell.run("synod instance report web web-1 beat passing");
    await shell.run("synod instance set web web-1 --weight 5");
    await shell.run("synod services web", /8080/);
    for (const verb of ["get", "disable", "enable", "delete"]) await shell.run(`synod instance ${verb} web web-1`);
  },

  async tokens(shell) {
    await shell.run("synod token create app shop:keys:read");
    await shell.run("synod token change app shop:keys:read,write");
    await shell.run("synod token list", /app/);
    await shell.run("synod token explain app PUT /ns/shop/kv/a");
    for (const verb of ["get", "rotate --overlap 1s", "revoke"]) await shell.run(`synod token ${verb} app`);
    const issuer = await Issuer.start();
    await shell.run(`synod token create ci shop:keys:read --issuer ${issuer.url} --audience synod --claims sub=shop`);
    shell.write("jwt", await issuer.sign({ aud: "synod", sub: "shop" }));
    const secret = await shell.run("synod token exchange ci --jwt-file jwt");
    await shell.with({ SYNOD_TOKEN: secret }).run("synod token self", /shop/);
    await issuer.stop();
  },

  async operating(shell) {
    await shell.run("synod kv put a 1");
    await shell.run("synod status", /weur/);
    await shell.run("synod namespaces", /operating/);
    await shell.run("synod quota 500MB");
    await shell.run("synod regions replace weur --force --namespace operating");
    await shell.run("synod regions set wnam,enam,eeur --force --namespace operating");
    await shell.run("synod regions --namespace operating", /eeur/);
    await shell.run("synod namespace delete operating --yes");
  },

  async time(shell) {
    await shell.run("synod time", /\d/);
    await shell.run("synod receipts collect --from $SYNOD_URL > receipts.json");
    await shell.run("synod receipts verify receipts.json --from $SYNOD_URL");
  },

  async doctor(shell) {
    await shell.run("synod doctor --timeout 300");
  },

  async setup(shell) {
    await shell.run("synod init my-app");
    await shell.run("tar -tf my-app/vendor/*.tgz", /dist\/worker\.js/);
    for (const verb of ["bash", "zsh", "fish"]) await shell.run(`synod complete ${verb}`, /synod/);
    await withServer(shell, "--demo", async (demo) => {
      await demo.run("synod kv list --namespace default", /./);
    });
  },
};
