// The example of docs/internals/write-a-controller.md. A Website sends all requests for one host to a Pipeline. The product's list of
// extensions does not include it.

import { z } from 'zod';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import { sameOutput, type Output } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels } from '#operator/compile/engine/graph.ts';
import { placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import type { RouteMember } from '#operator/dialects/ingress/compile/member-claims.ts';
import { memberTitle } from '#operator/dialects/ingress/compile/member-id.ts';
import { memberRules, shareOf } from '#operator/dialects/ingress/compile/member-rules.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { pipelineStateCell } from '#operator/compile/pipelines/pipelines.ts';
import { addMember } from '#operator/dialects/ingress/compile/compile.ts';
import type { Extension } from '#operator/extension.ts';
import { ownGroup } from '#operator/resources/index.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

const websiteSchema = z.strictObject({
  className: z.string().default('easegress'),
  host: z.hostname().toLowerCase(),
  pipeline: z.string().min(1).max(253),
});

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    Website: z.infer<typeof websiteSchema>;
  }
}

const websiteKind: ResourceKind = {
  kind: 'Website',
  group: ownGroup,
  version: 'v1alpha1',
  plural: 'websites',
  singular: 'website',
  shortNames: [],
  body: 'spec',
  status: 'conditions',
  description: 'Sends all requests for one host to a Pipeline.',
  schema: websiteSchema,
  columns: [],
};

/** A Website shares ports, tenancy and precedence with the Ingresses of its host. */
function memberOf({ kind, namespace, name, createdAt, spec }: TypedObject<'Website'>): RouteMember {
  const places = [{ at: '', key: placeKey({ type: 'Prefix', path: '/' }) }];
  const hosts = [{ host: spec.host, field: 'spec.host', isPrivate: false, redirect: true, places }];
  return { origin: { kind, namespace, name }, createdAt, hosts, certificates: [] };
}

const websiteCell: CellKind<Output> = {
  name: 'website',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'Website'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { object, source } = parsed;
    const diagnostics = [...parsed.diagnostics];
    const name = `${object.namespace}/${object.spec.pipeline}`;
    const isUsable = read.get(pipelineStateCell, `Pipeline/${name}`) === 'sound';
    if (!isUsable) {
      const message = `Pipeline ${name} is missing or invalid; create it or correct the name`;
      diagnostics.push(diagnostic('PipelineNotFound', source.origin, 'spec.pipeline', message));
    }
    // A path without a pipeline answers 503, so its requests never reach another route.
    const path = { ...openPath, pathPrefix: '/', pipeline: isUsable ? unitName('pipeline', name) : null };
    const member = memberOf(object);
    const units = member.hosts.flatMap((entry) => {
      const { share, diagnostics: found } = shareOf(read, member, entry);
      diagnostics.push(...found);
      if (share === null) return [];
      const winner = share.lost[''];
      if (winner === undefined) return memberRules(read, source, { entry, share, paths: [path] });
      const message = `${memberTitle(winner)} also serves ${entry.host} and takes precedence; use another host`;
      diagnostics.push(diagnostic('PathConflict', source.origin, 'spec.host', message));
      return memberRules(read, source, { entry, share, paths: [] });
    });
    return { units, diagnostics };
  },
};

export const websites: Extension = {
  kinds: [websiteKind],
  compile: {
    outputs: { Website: websiteCell },
    claims(object, context) {
      if (object.kind === 'Website') addMember(memberOf(object), context);
    },
  },
};
