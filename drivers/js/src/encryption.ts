// SPDX-License-Identifier: Apache-2.0
//
// Client-side column encryption with Web Crypto. docs/encryption.md specifies the format, which the Python package
// shares.

const VERSION = 1;
const KEY_BYTES = 32;
const KEY_ID_BYTES = 8;
const HEADER_BYTES = 2 + KEY_ID_BYTES;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const MODES = ["randomized", "deterministic"] as const;
const TYPE_BYTES = 0;
const TYPE_TEXT = 1;

export type EncryptionMode = (typeof MODES)[number];
export type Plaintext = string | Uint8Array;

export interface ColumnCipherOptions {
    /** Any name, such as "patient.ssn". Values decrypt only under the name that encrypted them. */
    column: string;
    /** Keys of 32 random bytes. The first encrypts; all decrypt. */
    keys: readonly Uint8Array[];
    /** Deterministic values can be compared for equality, also by the server. The default is "randomized". */
    mode?: EncryptionMode;
}

export class DecryptionError extends Error {
    override readonly name = "DecryptionError";
}

interface ColumnKey {
    id: Uint8Array;
    byMode: CryptoKey[];
    nonces: CryptoKey;
}

async function webCrypto(): Promise<Crypto> {
    if (typeof crypto === "object") return crypto;
    const builtIn = "node:crypto"; // Node 18 has no global; a variable keeps bundlers from resolving it
    return ((await import(/* webpackIgnore: true */ /* @vite-ignore */ builtIn)) as { webcrypto: Crypto }).webcrypto;
}

function concat(...parts: ArrayLike<number>[]) {
    const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
    let at = 0;
    for (const part of parts) {
        all.set(part, at);
        at += part.length;
    }
    return all;
}

function utf8(text: string) {
    if (/\p{Surrogate}/u.test(text)) throw new TypeError("the text has an unpaired surrogate");
    return new TextEncoder().encode(text);
}

async function deriveKey(secret: Uint8Array, column: string): Promise<ColumnKey> {
    const copy = concat(secret); // before any await: the caller may wipe its key meanwhile
    const { subtle } = await webCrypto();
    const root = await subtle.importKey("raw", copy, "HKDF", false, ["deriveBits", "deriveKey"]);
    const hkdf = (purpose: string) => ({
        name: "HKDF",
        hash: "SHA-256",
        salt: new Uint8Array(),
        info: utf8(`dbaspot column v1\0${purpose}\0${column}`),
    });
    const aes = { name: "AES-GCM", length: 8 * KEY_BYTES };
    const hmac = { name: "HMAC", hash: "SHA-256", length: 8 * KEY_BYTES };
    return {
        id: new Uint8Array(await subtle.deriveBits(hkdf("id"), root, 8 * KEY_ID_BYTES)),
        byMode: await Promise.all(
            MODES.map((mode) => subtle.deriveKey(hkdf(mode), root, aes, false, ["encrypt", "decrypt"])),
        ),
        nonces: await subtle.deriveKey(hkdf("nonce"), root, hmac, false, ["sign"]),
    };
}

/** Encrypts the values of one bytea column. `null` stays `null`. */
export class ColumnCipher {
    private constructor(
        private readonly keys: ColumnKey[],
        private readonly mode: EncryptionMode,
    ) {}

    static async create({ column, keys, mode = "randomized" }: ColumnCipherOptions): Promise<ColumnCipher> {
        if (typeof column !== "string" || !column || utf8(column).length > 255) {
            throw new TypeError("column must be a name of 1 to 255 bytes");
        }
        if (!MODES.includes(mode)) throw new TypeError(`mode must be ${MODES.join(" or ")}`);
        if (!keys.length || !keys.every((key) => key instanceof Uint8Array && key.length === KEY_BYTES)) {
            throw new TypeError(`keys must be a list of ${KEY_BYTES}-byte keys`);
        }
        return new ColumnCipher(await Promise.all(keys.map((key) => deriveKey(key, column))), mode);
    }

    encrypt(value: Plaintext): Promise<Uint8Array>;
    encrypt(value: Plaintext | null): Promise<Uint8Array | null>;
    async encrypt(value: Plaintext | null): Promise<Uint8Array | null> {
        return value === null ? null : this.encryptWith(this.keys[0]!, value);
    }

    /** The value under each key, for `WHERE column = ANY(...)` while keys are being rotated. */
    async searchValues(value: Plaintext): Promise<Uint8Array[]> {
        if (this.mode !== "deterministic") throw new TypeError("only a deterministic column can be searched");
        return Promise.all(this.keys.map((key) => this.encryptWith(key, value)));
    }

    /** Returns the type that was encrypted. Accepts both modes. */
    async decrypt(stored: Uint8Array | null): Promise<Plaintext | null> {
        if (stored === null) return null;
        if (!(stored instanceof Uint8Array)) throw new TypeError("an encrypted value is a Uint8Array");
        const bytes = concat(stored);
        const mode = bytes[1] ?? 0;
        if (bytes.length <= HEADER_BYTES + NONCE_BYTES + TAG_BYTES || bytes[0] !== VERSION || mode >= MODES.length) {
            throw new DecryptionError("the value is not encrypted in a known format");
        }
        const key = this.keys.find(({ id }) => id.every((byte, at) => byte === bytes[2 + at]));
        if (!key) throw new DecryptionError("the value was encrypted with another key, or for another column");
        const { subtle } = await webCrypto();
        const iv = bytes.subarray(HEADER_BYTES, HEADER_BYTES + NONCE_BYTES);
        const gcm = { name: "AES-GCM", iv, additionalData: bytes.subarray(0, HEADER_BYTES) };
        try {
            const sealed = bytes.subarray(HEADER_BYTES + NONCE_BYTES);
            const typed = new Uint8Array(await subtle.decrypt(gcm, key.byMode[mode]!, sealed));
            if (typed[0] === TYPE_BYTES) return typed.slice(1);
            if (typed[0] === TYPE_TEXT) {
                return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(typed.subarray(1));
            }
        } catch (cause) {
            throw new DecryptionError("the value was altered", { cause });
        }
        throw new DecryptionError("the value has an unknown type");
    }

    private async encryptWith(key: ColumnKey, value: Plaintext): Promise<Uint8Array> {
        if (typeof value !== "string" && !(value instanceof Uint8Array)) {
            throw new TypeError("only strings and Uint8Arrays can be encrypted");
        }
        const typed = typeof value === "string" ? concat([TYPE_TEXT], utf8(value)) : concat([TYPE_BYTES], value);
        const source = await webCrypto();
        const mode = MODES.indexOf(this.mode);
        const header = concat([VERSION, mode], key.id);
        const iv =
            this.mode === "deterministic"
                ? new Uint8Array(await source.subtle.sign("HMAC", key.nonces, typed), 0, NONCE_BYTES)
                : source.getRandomValues(new Uint8Array(NONCE_BYTES));
        const gcm = { name: "AES-GCM", iv, additionalData: header };
        return concat(header, iv, new Uint8Array(await source.subtle.encrypt(gcm, key.byMode[mode]!, typed)));
    }
}
