// p2p_service_host LIBRARY FOLDER SOCKET: runs a C++ service in a separate process. Started by the node.
#include <csignal>
#include <cstdio>
#include <exception>

#include <stdlib.h>  // NOLINT: unsetenv is POSIX's

#include "base/memory/returned_memory.hpp"
#include "library_host/library_host.hpp"

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs(
        "usage: p2p_service_host LIBRARY FOLDER SOCKET\n"
        "A node starts this program to run a C++ service in its own process; do not start it yourself.\n",
        stderr);
    return 2;
  }
  try {
    std::signal(SIGPIPE, SIG_IGN);
    p2p::return_freed_memory();
    const char* variable = ::getenv("P2P_TOKEN");  // NOLINT(concurrency-mt-unsafe): nothing else runs yet
    const std::string token = variable == nullptr ? "" : variable;
    ::unsetenv("P2P_TOKEN");  // NOLINT(concurrency-mt-unsafe)
    return p2p::LibraryHost().run(argv[1], argv[2], argv[3], token);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "error: %s\n", error.what());
    return 1;
  }
}
