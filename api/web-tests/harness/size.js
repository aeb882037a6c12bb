/** Whether the slowest tests run at full size, as they do in `./test soak`. */
export const IS_FULL_SIZE = Boolean(process.env.TESSERA_FULL_SIZE);
