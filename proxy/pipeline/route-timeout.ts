import { requestSlot } from './slot.ts';

/** The route's timeout in milliseconds, if it includes the pipelines that run before the route's own. */
export const routeTimeoutSlot = requestSlot(Infinity);
