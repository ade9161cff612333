// The absolute paths of what a gateway runs from. A filter that serves files must not serve these.

import { z } from 'zod';

export const ownPaths = z.strictObject({
  /** The file or folder of manifests. */
  manifests: z.string().optional(),
  /** The state folders and the token file. */
  state: z.array(z.string()),
  /** The keys and password files that manifests refer to, with links resolved. */
  secrets: z.array(z.string()).optional(),
});
export type OwnPaths = z.infer<typeof ownPaths>;
