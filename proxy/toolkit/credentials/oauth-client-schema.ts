import { z } from 'zod';

export const clientAuthMethod = z.enum(['client_secret_basic', 'client_secret_post']).meta({
  description: 'How the client secret is sent. By default, the other method is tried if the server refuses the client.',
});

export type ClientAuthMethod = z.infer<typeof clientAuthMethod>;
