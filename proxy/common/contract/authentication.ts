// What a filter's schema declares about its part in authentication. `validate`, `diff` and the rules of tenancy use these
// facts, and so need not know any kind of filter by name.

import type { SourcedText } from '../primitives/schema/sourced-text.ts';

export interface Authentication {
  /** The request headers in which the filter tells servers who the user is, once it has passed a request. */
  readonly userHeaders?: readonly string[];
  /** It verifies a token, whose claims later filters can judge. */
  readonly verifiesClaims?: boolean;
  /** It accepts the tokens of several issuers, so a subject alone does not identify a user. */
  readonly hasSeveralIssuers?: boolean;
  /** The names of the claims that it judges after an earlier filter has verified them. */
  readonly judgedClaims?: readonly string[];
  /** It admits all users of a provider that anybody can join. `field` names that provider. */
  readonly openProvider?: { readonly field: string; readonly host: string } | undefined;
  /** The only host on which its logins work. */
  readonly onlyHost?: string | undefined;
  /** Its cookies reach all servers of a domain, also those of other namespaces. */
  readonly cookieDomain?: string | undefined;
  /** Its sessions end if one of these changes, or the name of the filter or of its pipeline. */
  readonly sessionKey?: { readonly fields: Readonly<Record<string, unknown>>; readonly secret: SourcedText };
}
