// Anybody can get a valid token from providers such as Google or GitHub Actions. This file decides which conditions on claims
// keep such strangers out, so that the operator can close a route that has no such condition.

import { openIssuerOf } from '#proxy/toolkit/credentials/open-providers.ts';
import type { ValuesSpec } from './values-schema.ts';
import { compileValues } from './values.ts';

/** A stranger can meet any condition on these claims, because all accounts share the value or can choose the value. */
const commonClaims: ReadonlySet<string> = new Set(
  [
    // The token and its client.
    'aud azp appid client_id scope scp typ token_use ver acr amr',
    // The profile of a user. `nickname` is not listed, because GitLab puts the unique user name there.
    'email_verified phone_number_verified name given_name family_name locale',
    // The jobs of GitHub Actions, GitLab CI, Buildkite and HCP Terraform.
    'ref ref_type ref_protected base_ref head_ref environment event_name workflow repository_visibility runner_environment',
    'ref_path environment_protected deployment_tier pipeline_source project_visibility user_access_level',
    'pipeline_slug build_branch build_tag step_key terraform_project_name terraform_workspace_name terraform_run_phase',
  ].flatMap((names) => names.split(' ')),
);

/** Made-up values of a stranger's claims. A pattern that matches such a value, as `.+` or `:refs/heads/main$` does, is too wide. */
const valuesOfStrangers = ['repo:qz/qz:ref:refs/heads/main', 'qz@qz.invalid', 'https://qz.invalid'];

/** The names of the claims whose conditions a stranger cannot meet. */
export function restrictingClaimsOf(conditions: Readonly<Record<string, ValuesSpec>> = {}): string[] {
  return Object.entries(conditions).flatMap(([claim, accepted]) => {
    const acceptsOpenIssuer = claim === 'iss' && accepted.values.some((issuer) => openIssuerOf(issuer) !== null);
    return commonClaims.has(claim) || acceptsOpenIssuer || valuesOfStrangers.some(compileValues(accepted)) ? [] : claim;
  });
}

export function openClaimsOf(conditions: Readonly<Record<string, ValuesSpec>> = {}): string[] {
  return Object.keys(conditions).filter((claim) => conditions[claim]?.regexp === '.*');
}
