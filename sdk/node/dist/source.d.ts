import type { ServiceClass } from './types';
export declare function load_service(folder: string): Promise<ServiceClass>;
