// Whether the namespaces that are served trust each other.

import { inGroup, oneOf } from '#proxy/common/process/flags.ts';
import { tenancies } from '#operator/compile/tenancy/options.ts';

export const tenancyFields = inGroup('reach', {
  tenancy: oneOf(...tenancies)
    .prefault('trusted')
    .describe(
      'strict: hosts, Services and Pods of other namespaces need a ReferenceGrant; trusted: hosts and server URLs need none',
    ),
});
