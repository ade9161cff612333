// Guesses from the name of a header, parameter or map entry whether its value is a credential. No schema can mark these
// values, because users choose the names.

const credential = /authorization|cookie$|(?:key|auth|jwt|session|token)s?$|secret|passw|credential$|signature/i;
const identity = /user(?!-agent)|role|tenant|admin|client.?id/i;

/** True for names such as `X-Api-Key` and `dbPassword`. */
export function isCredentialName(name: string): boolean {
  return credential.test(name) && /^[\w${}.-]+$/.test(name);
}

/** A credential, or a name such as `X-Tenant` that says who the client is. */
export function isIdentityName(name: string): boolean {
  return isCredentialName(name) || identity.test(name);
}
