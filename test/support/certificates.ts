/**
 * A certificate authority for tests, so that they need neither `openssl` nor a stored private key. Node makes the keys
 * and the signatures. This file lays out the fields of a certificate (RFC 5280, section 4.1).
 */
import { createHash, generateKeyPairSync, randomBytes, sign, type KeyObject } from "node:crypto";
import { writeFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { join } from "node:path";

/** A certificate and its private key, as PEM. Fits the options of `https.createServer`. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface IssueOptions {
  /** Host names and IPv4 addresses. Default: `localhost` and `127.0.0.1`. */
  readonly names?: readonly string[];
  readonly isExpired?: boolean;
}

export interface CertificateAuthority extends Certificate {
  readonly issue: (options?: IssueOptions) => Certificate;
}

/** @param directory gets the files. The caller removes it. */
export function certificateAuthority(directory: string): CertificateAuthority {
  const authority = newSubject();
  const signsCertificates = der(tags.bitString, hex("0204"));
  const ownExtensions = [
    criticalExtension(ids.basicConstraints, sequence(derTrue)),
    criticalExtension(ids.keyUsage, signsCertificates),
  ];
  return {
    ...save(directory, authority, certify(authority, authority, ownExtensions, false)),
    issue({ names = ["localhost", "127.0.0.1"], isExpired = false } = {}) {
      const subject = newSubject();
      const alternativeNames = extension(ids.subjectAltName, sequence(...names.map(alternativeName)));
      return save(directory, subject, certify(subject, authority, [alternativeNames], isExpired));
    },
  };
}

interface Subject {
  readonly name: string;
  readonly keyId: Buffer;
  readonly publicKey: Buffer;
  readonly privateKey: KeyObject;
}

function newSubject(): Subject {
  const pair = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const publicKey = pair.publicKey.export({ type: "spki", format: "der" });
  const keyId = createHash("sha256").update(publicKey).digest().subarray(0, 8);
  return { name: `test-${keyId.toString("hex")}`, keyId, publicKey, privateKey: pair.privateKey };
}

function certify(subject: Subject, issuer: Subject, extensions: readonly Buffer[], isExpired: boolean): Buffer {
  const version3 = der(tags.version, der(tags.integer, hex("02")));
  const serialNumber = der(tags.integer, hex("01"), randomBytes(8));
  const algorithm = sequence(objectId(ids.ecdsaWithSha256));
  // Python 3.13 refuses certificates without these.
  const keyIds = [
    extension(ids.subjectKeyId, der(tags.octetString, subject.keyId)),
    extension(ids.authorityKeyId, sequence(der(tags.keyId, issuer.keyId))),
  ];
  const content = sequence(
    version3,
    serialNumber,
    algorithm,
    distinguishedName(issuer),
    sequence(daysFromNow(-2), daysFromNow(isExpired ? -1 : 2)),
    distinguishedName(subject),
    subject.publicKey,
    der(tags.extensions, sequence(...keyIds, ...extensions)),
  );
  return sequence(content, algorithm, der(tags.bitString, hex("00"), sign("sha256", content, issuer.privateKey)));
}

function save(directory: string, { name, privateKey }: Subject, certificate: Buffer): Certificate {
  const lines = certificate.toString("base64").replace(/.{1,64}/g, "$&\n");
  const cert = `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  const certFile = join(directory, `${name}.pem`);
  const keyFile = join(directory, `${name}.key`);
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key);
  return { cert, key, certFile, keyFile };
}

const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  sequence: 0x30,
  set: 0x31,
  keyId: 0x80,
  dnsName: 0x82,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
} as const;

/** Object identifiers, encoded. */
const ids = {
  commonName: "550403",
  subjectKeyId: "551d0e",
  keyUsage: "551d0f",
  subjectAltName: "551d11",
  basicConstraints: "551d13",
  authorityKeyId: "551d23",
  ecdsaWithSha256: "2a8648ce3d040302",
} as const;

/** One value of less than 64 KiB in the Distinguished Encoding Rules: tag, length and content. */
function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const longLength = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.from([tag, ...(length < 0x80 ? [length] : longLength), ...content]);
}

const hex = (digits: string): Buffer => Buffer.from(digits, "hex");
const derTrue = der(tags.boolean, hex("ff"));
const sequence = (...parts: readonly Buffer[]): Buffer => der(tags.sequence, ...parts);
const objectId = (id: string): Buffer => der(tags.objectId, hex(id));
const extension = (id: string, value: Buffer): Buffer => sequence(objectId(id), der(tags.octetString, value));

const criticalExtension = (id: string, value: Buffer): Buffer =>
  sequence(objectId(id), derTrue, der(tags.octetString, value));

const distinguishedName = ({ name }: Subject): Buffer =>
  sequence(der(tags.set, sequence(objectId(ids.commonName), der(tags.utf8String, Buffer.from(name)))));

const alternativeName = (name: string): Buffer =>
  isIPv4(name) ? der(tags.ipAddress, Buffer.from(name.split(".").map(Number))) : der(tags.dnsName, Buffer.from(name));

function daysFromNow(days: number): Buffer {
  const digits = new Date(Date.now() + days * 86_400_000).toISOString().replace(/\D/g, "");
  return der(tags.utcTime, Buffer.from(`${digits.slice(2, 14)}Z`));
}
