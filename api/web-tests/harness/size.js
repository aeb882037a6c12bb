/** Whether the tests run at full size and in every variant, as they do in `./test long`. */
export const IS_FULL_SIZE = Boolean(process.env.TESSERA_FULL_SIZE);

/** Cluster options for tests that do not depend on the number of nodes. */
export const ANY_SIZE = { nodes: IS_FULL_SIZE ? 3 : 1 };
