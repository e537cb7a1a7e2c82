// The environment variables that set the thread count of common numeric libraries.
export const threadVariables = ["OMP_NUM_THREADS", "MKL_NUM_THREADS", "OPENBLAS_NUM_THREADS"];
