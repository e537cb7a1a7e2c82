/* The versions of glibc that `listings.h` gives to its wrappers of glob. */
GLIBC_2.2 {};
GLIBC_2.2.5 {};
GLIBC_2.17 {};
GLIBC_2.27 {};
