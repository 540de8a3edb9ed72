/** In TypeScript, "./util.js" means util.ts. So it does here, even if a compiler has left a util.js. */
export declare function source_for(specifier: string, importer?: string): string;
/** The hook for `import`. It prefers the service's sucrase, which behaves the same on every release of Node.js. */
export declare function load(url: string, context: object, next: (url: string, context: object) => object): object;
