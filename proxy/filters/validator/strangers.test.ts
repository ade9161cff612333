import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { openTokenSourceOf } from '#proxy/toolkit/credentials/open-providers.ts';
import { restrictingClaimsOf } from './strangers.ts';

const github = 'https://token.actions.githubusercontent.com';
const gitlab = 'https://gitlab.com';
const terraform = 'https://app.terraform.io';
const vercel = 'https://oidc.vercel.com';
const circleCi = 'https://oidc.circleci.com';

/** A list stands for exact values, and a text for a pattern. */
type Row = [issuer: string, claim: string, condition: string | string[]];

function keepsStrangersOut(...[issuer, claim, condition]: Row): boolean {
  const provider = openTokenSourceOf({ issuer }, 'jwt');
  const accepted = typeof condition === 'string' ? { values: [], regexp: condition } : { values: condition };
  return provider === null || restrictingClaimsOf(provider, { [claim]: accepted }).length > 0;
}

describe('a condition on the token of a job', () => {
  it.each<Row>([
    [github, 'sub', ':environment:production$'],
    [github, 'sub', ':ref:refs/tags/v'],
    [github, 'sub', '^repo:[^/]+/shop:'],
    [github, 'sub', '^repo:corp'],
    [github, 'sub', '^repo:corp/?'],
    [github, 'sub', '^repo:corp.*/shop:'],
    [github, 'sub', '^repo:corp/*'],
    [github, 'sub', '^repo:(corp)+/'],
    [github, 'sub', '^repo:corp[.-z]'],
    [github, 'sub', '^repo:corp/|:ref:refs/heads/main$'],
    [github, 'sub', '^repo:(corp|\\w+)/'],
    [github, 'sub', '^(repo:corp/)?'],
    [github, 'sub', '^environment:production:'],
    [github, 'sub', 'corp/shop'],
    [github, 'repository', '/shop$'],
    [github, 'repository_owner', 'corp$'],
    [github, 'job_workflow_ref', ['corp/ci/.github/workflows/deploy.yml@refs/heads/main']],
    [github, 'actor', ['ada']],
    [github, 'a_future_claim', ['x']],
    [gitlab, 'sub', ':ref_type:branch:ref:main$'],
    [gitlab, 'environment_action', ['start']],
    [terraform, 'sub', ':run_phase:apply$'],
    [terraform, 'terraform_full_workspace', '^organization:'],
    ['https://agent.buildkite.com', 'queue_key', ['deploy']],
    ['https://codeberg.org/api/actions', 'ref', ['refs/heads/main']],
    [vercel, 'project', ['shop']],
    [circleCi, 'aud', ['shop']],
    ['https://scalr.io', 'scalr_workspace_name', ['shop']],
    ['https://oidc.codefresh.io', 'pipeline_name', ['shop']],
  ])('admits strangers at %s with %s %j', (...row) => expect(keepsStrangersOut(...row)).toBe(false));

  it.each<Row>([
    [github, 'sub', ['repo:corp/shop:ref:refs/heads/main']],
    [github, 'sub', '^repo:corp/shop:'],
    [github, 'sub', '^repo:corp(@\\d+)?/[^:]+:environment:production$'],
    [github, 'sub', '^repo:corp[@/]'],
    [github, 'sub', '^repo:(corp|corp-labs)/'],
    [github, 'sub', '^repo:corp/a:.*|^repo:labs\\/b:'],
    [github, 'sub', '(?i)^(?:repo:corp/a|repo:labs/b):'],
    [github, 'sub', '^repository_owner_id:12:'],
    [github, 'sub', '^repo:corp[-_]labs/'],
    [github, 'repository', '^corp/'],
    [github, 'repository_owner', '^(corp|labs)$'],
    [github, 'workflow_ref', '^corp/shop/'],
    [github, 'iss', [`${github}/corp`]],
    [gitlab, 'sub', '^project_path:corp/'],
    [gitlab, 'sub', '^(12|34)$'],
    [gitlab, 'namespace_path', '^corp(/|$)'],
    [gitlab, 'namespace_path', '^corp(/[^/]+)*$'],
    [gitlab, 'project_path', '^corp(/[^/]+)+$'],
    [gitlab, 'email', '@corp\\.example$'],
    [gitlab, 'groups_direct', ['corp']],
    [terraform, 'sub', '^organization:corp:'],
    [terraform, 'terraform_full_workspace', '^organization:corp:project:'],
    [vercel, 'owner', ['corp']],
    [`${vercel}/corp`, 'aud', ['shop']],
    [circleCi, 'sub', '^org/1b7f-0c3a/'],
    [`${circleCi}/org/1b7f-0c3a`, 'aud', ['shop']],
    ['https://ci.corp.example', 'sub', ':environment:production$'],
    ['https://accounts.google.com', 'hd', ['corp.example']],
  ])('keeps them out at %s with %s %j', (...row) => expect(keepsStrangersOut(...row)).toBe(true));

  it("is not needed if the issuer sets the audience to the job's owner", () => {
    const isOpen = (path: string, audiences: string[]) =>
      openTokenSourceOf({ issuer: `https://api.pulumi.com${path}`, audiences }, 'jwt') !== null;
    expect([isOpen('/oidc', ['corp']), isOpen('/oidc', []), isOpen('/oidc/v2', ['corp'])]).toEqual([false, true, true]);
  });

  it('is judged quickly if the pattern has many alternatives', () => {
    expect(keepsStrangersOut(github, 'sub', `^repo:corp/${'(a|b|c)'.repeat(100)}`)).toBe(true);
  });

  it("admits both forms of GitHub's subjects with the pattern of the guide", () => {
    const guide = readFileSync('docs/guides/login-providers.md', 'utf8');
    const regexp = /`(\^repo:[^`]+)`/.exec(guide)?.[1] ?? '';
    const subjects = ['corp/shop', 'corp@12/shop@34', 'corp-evil/shop', 'corp/shop2'].map(
      (name) => `repo:${name}:ref:a`,
    );
    expect(subjects.map((subject) => new RegExp(regexp).test(subject))).toEqual([true, true, false, false]);
    expect(keepsStrangersOut(github, 'sub', regexp)).toBe(true);
  });
});
