// The variables by which the usual numeric libraries are told how many threads to use.
// Must not know who sets them, nor to what.
export const threadVariables = ["OMP_NUM_THREADS", "MKL_NUM_THREADS", "OPENBLAS_NUM_THREADS"];
