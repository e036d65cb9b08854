import { describe, expect, it } from "vitest";
import { senderIn } from "../../../bench/servers/peer-proxies.ts";

describe("a connection between members of etcd", () => {
  const request = (line: string, ...headers: readonly string[]): Buffer =>
    Buffer.from([line, "Host: 127.0.0.1:1", ...headers, "", ""].join("\r\n"));

  it("identifies the member that opened it", () => {
    const stream = request("GET /raft/stream/msgapp/1 HTTP/1.1", "X-Server-From: 8E9E05C52164694D", "X-Raft-To: 1");
    expect(senderIn(stream)).toBe("8e9e05c52164694d");
    expect(senderIn(request("POST /raft HTTP/1.1", "X-Server-From: 1"))).toBe("1");
  });

  it("identifies no member in a probe or in the data after a request", () => {
    expect(senderIn(request("GET /raft/probing HTTP/1.1"))).toBeNull();
    expect(senderIn(Buffer.from("some value\r\nX-Server-From: 1\r\n"))).toBeNull();
    expect(senderIn(Buffer.alloc(0))).toBeNull();
  });
});
