// Cookies that only this filter can read and write, encrypted with AES-256-GCM and bound to their purpose. The key is
// derived from the client secret, so that all proxies share it, and from the filter's identity and whom it trusts.
// Another filter's cookies are therefore unreadable, whatever its secret.

import { createCipheriv, createDecipheriv, createHmac, hash, hkdfSync, randomBytes } from 'node:crypto';

const ivLength = 12;
const tagLength = 16;

export class CookieSeal {
  private readonly key: Buffer;
  private readonly derivationKey: Buffer;
  /** Differs between filters, so that two of them on one host do not overwrite each other's cookies. */
  readonly mark: string;

  /** `owner` names the filter and everything that its logins depend on. */
  constructor(secret: string, owner: string) {
    const derive = (purpose: string, length: number): Buffer => {
      const info = Buffer.from(`easegress ${purpose} ${owner}`);
      // Node accepts up to 1,024 bytes here.
      return Buffer.from(hkdfSync('sha256', secret, '', info.length > 1024 ? hash('sha256', info) : info, length));
    };
    this.key = derive('cookie key', 32);
    this.derivationKey = derive('derivation key', 32);
    this.mark = derive('cookie name', 4).toString('hex');
  }

  /** 43 characters that only this filter can compute from `text`. */
  derive(purpose: string, text: string): string {
    return createHmac('sha256', this.derivationKey).update(`${purpose} ${text}`).digest('base64url');
  }

  /** The result only contains characters that are valid in cookies. */
  seal(purpose: string, content: string | Buffer): string {
    const iv = randomBytes(ivLength);
    const cipher = createCipheriv('aes-256-gcm', this.key, iv).setAAD(Buffer.from(purpose));
    return Buffer.concat([iv, cipher.update(content), cipher.final(), cipher.getAuthTag()]).toString('base64url');
  }

  /** Null if the value was sealed by another filter, sealed for another purpose, or modified. */
  open(purpose: string, sealed: string): Buffer | null {
    const bytes = Buffer.from(sealed, 'base64url');
    if (bytes.length < ivLength + tagLength) return null;
    const end = bytes.length - tagLength;
    const decipher = createDecipheriv('aes-256-gcm', this.key, bytes.subarray(0, ivLength), {
      authTagLength: tagLength,
    });
    decipher.setAAD(Buffer.from(purpose)).setAuthTag(bytes.subarray(end));
    try {
      return Buffer.concat([decipher.update(bytes.subarray(ivLength, end)), decipher.final()]);
    } catch {
      return null;
    }
  }
}
