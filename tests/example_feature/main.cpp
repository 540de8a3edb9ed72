// A node with the example feature of docs/extending.md. It reads only the options that tests/testbed/local/node.py passes.
#include <csignal>
#include <cstdio>
#include <exception>
#include <string>
#include <vector>

#include "feature/feature.hpp"
#include "net/loop/detached_thread.hpp"
#include "net/tls/openssl_exit.hpp"
#include "node/p2p_admin_system.hpp"

namespace p2p {
Installed install_notes(NodeContext& node);
}

int main(int argc, char** argv) try {
  std::signal(SIGXFSZ, SIG_IGN);
  p2p::skip_openssl_cleanup();
  const std::vector<std::string> words(argv, argv + argc);
  p2p::Config config;
  config.role = "coordinator";
  config.port = 0;
  config.cache.redis_url.clear();
  for (std::size_t i = 1; i + 1 < words.size(); ++i) {
    if (words[i] == "--state-dir") config.state_dir = words[i + 1];
    if (words[i] == "--services-dir") config.services_dir = words[i + 1];
    if (words[i] == "--ready-fd") config.ready_fd = std::stoi(words[i + 1]);
  }
  p2p::P2PAdminSystem node(std::move(config));
  if (const auto started = node.start(&p2p::install_notes); !started) {
    std::fprintf(stderr, "%s\n", started.error().message().c_str());
    return 1;
  }
  return p2p::exit_status_of_main(node.run());
} catch (const std::exception& error) {
  std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
