/** The questions that the DNS bridge answers without Synod. The gateway's route gives the expected bytes. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Bridge } from "../../../../src/bridges/dns/bridge.ts";
import type { AskUpstream } from "../../../../src/bridges/dns/upstream.ts";
import { dnsClasses, dnsTypes, messageBytes, type DnsQuery } from "../../../../src/dns/message.ts";
import { encodeQuery } from "../../../../src/dns/writer.ts";
import { responseTo } from "../../../support/gateway/http.ts";
import { OneStore } from "../../../support/gateway/one-store.ts";

const context = { ...new OneStore().context, clock: () => Date.now() };

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => void vi.useRealTimers());

async function gatewayReplyTo(body: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  const headers = { "content-type": "application/dns-message" };
  const request = new Request("http://synod.test/dns-query", { method: "POST", headers, body });
  return (await responseTo(context, request)).bytes();
}

const queryFor = (name: string, type: number = dnsTypes.A, dnsClass: number = dnsClasses.IN): DnsQuery => ({
  header: { id: 7, opcode: 0, recursionDesired: true, checkingDisabled: false },
  question: { name: name.split("."), type, class: dnsClass },
  edns: { udpBytes: 1232, version: 0, dnssecOk: false },
});

function bridgeInOutage() {
  const ask = vi.fn<AskUpstream>(async () => null);
  const bridge = new Bridge({ ask, now: () => 0, datagramBytes: messageBytes, staleMs: 0, log: () => undefined });
  return { ask, bridge };
}

it.each([
  "payroll.corp.example",
  "synod.example",
  "1.0.0.10.in-addr.arpa",
  "0a000001.addr.synod",
  "0A000001.Addr.CONSUL",
  "20010db8000000000000000000000001.addr.synod",
])("[S32] answers %s as the gateway does, without a request", async (name) => {
  const { ask, bridge } = bridgeInOutage();
  const chaosClass = 3;

  for (const type of [dnsTypes.A, dnsTypes.AAAA, dnsTypes.SRV, dnsTypes.ANY, dnsTypes.AXFR]) {
    for (const dnsClass of [dnsClasses.IN, dnsClasses.ANY, chaosClass]) {
      const query = encodeQuery(queryFor(name, type, dnsClass));
      expect(await bridge.answer(query, "udp")).toEqual(await gatewayReplyTo(query));
    }
  }
  expect(ask).not.toHaveBeenCalled();
});

it.each(["synod", "web.service.CONSUL", "web.service.weur.synod", "db1.node.synod", "0a000001.addr.weur.synod"])(
  "[S32] asks Synod for %s",
  async (name) => {
    const { ask, bridge } = bridgeInOutage();
    await bridge.answer(encodeQuery(queryFor(name)), "udp");
    expect(ask).toHaveBeenCalledOnce();
  },
);
