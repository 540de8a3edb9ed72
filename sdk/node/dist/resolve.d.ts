export { load } from './typescript';
/** The file for a name whose usual resolution has failed. Throws `error` for other packages. */
export declare function own_file(specifier: string, error: unknown): string;
/** The hook for `import`. `next` is asynchronous under `module.register`, but not under `module.registerHooks`. */
export declare function resolve(specifier: string, context: {
    parentURL?: string;
}, next: (specifier: string, context: object) => object): object;
