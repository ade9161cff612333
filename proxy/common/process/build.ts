// The build's identity in the push protocol's hello and in logs. Defined once, so that a release changes only
// package.json.

import packageJson from '../../../package.json' with { type: 'json' };

export const build = packageJson.version;
