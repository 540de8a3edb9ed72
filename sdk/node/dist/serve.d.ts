import './register';
export declare function serve(folder: string, socket: string): void;
