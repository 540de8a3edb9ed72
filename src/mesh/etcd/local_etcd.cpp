#include "etcd/local_etcd.hpp"

#include "etcd/etcd_program.hpp"

namespace p2p {

Result<std::shared_ptr<EtcdMember>> LocalEtcd::make_member(const StoreGroup& group) {
  Result<EtcdFolder> folder = EtcdFolder::open(state_, group.id);
  if (!folder) return fail(folder.error());
  return std::make_shared<LocalEtcdMember>(parts_, group, *std::move(folder));
}

std::string LocalEtcd::program() const { return find_etcd(parts_.search_path); }

HttpFetch LocalEtcd::send_to(const std::string& node, HttpFetchRequest request, HttpFetchCallback done) {
  if (const std::optional<ServerAddress> address = parts_.address_of(node))
    return http_fetch(parts_.loop, *address, std::move(request), std::move(done));
  parts_.loop.post([node, done = std::move(done)]() mutable {
    done(fail(Errc::node_unreachable, "the address of " + node + " is not known", Value{{"sent", false}}));
  });
  return {};
}

}  // namespace p2p
