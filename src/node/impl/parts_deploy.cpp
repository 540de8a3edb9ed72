// Services that are deployed to this node: their packages and versions.
#include <algorithm>

#include "node/impl/parts.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds piece_timeout{60};  // for a megabyte: 140 kbit/s

}  // namespace

Result<void> P2PAdminSystem::Parts::make_packages(const Config& config) {
  const Result<std::filesystem::path> directory = state->directory("packages");
  if (!directory) return fail(directory.error());
  const PackageStore store(*directory);
  PackageFetches::Network network;
  network.nodes = [this] {  // in any order, so that the nodes of a rollout do not all read from the same one
    std::vector<std::string> nodes;
    for (const ClusterMember& member : cluster->view()->members())
      if (!member.is_self && member.is_living()) nodes.push_back(member.id);
    for (std::size_t left = nodes.size(); left > 1; --left)
      std::swap(nodes[left - 1], nodes[random.next() % left]);
    return nodes;
  };
  network.read = [this](const std::string& from, const std::string& hash, std::uint64_t offset,
                        PackageFetches::Network::Done done) {
    PeerHttpRequest request{.node = from,
                            .purpose = "package " + hash,
                            .target = "/peer/packages/" + hash + '/' + std::to_string(offset)};
    request.body_limit = package_piece;
    request.timeout = piece_timeout;
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  PackageVersions::Hooks hooks;
  hooks.changed = [this](const std::string& service, const std::string& package) {
    audit->service_deployed(service, package);
  };
  hooks.also_needed = [this] { return deployments ? deployments->packages() : std::vector<std::string>(); };
  package_access.emplace(loop, store, [this](std::string_view to, std::string_view hash) {
    return deployments && deployments->is_deployed(to, hash);
  });
  package_versions.emplace(loop, log, ServiceFolders(config.services_dir), store, std::move(network),
                           std::move(hooks));
  node->set_packages(*package_access);
  package_versions->start();
  return {};
}

}  // namespace p2p
