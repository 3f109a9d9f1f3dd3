//! The web console 证据库房: pages for people who use no terminal. A client of the cluster, with no power of its own.
