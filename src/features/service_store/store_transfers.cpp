#include "service_store/store_transfers.hpp"

#include "base/threads/pool_job.hpp"
#include "model/method_path.hpp"
#include "service_store/database_lineage.hpp"

namespace p2p {
namespace {

constexpr PeerRoute store_rows_route{.verb = "POST",
                                     .pattern = "/peer/stores/rows",
                                     .scope = "admin:nodes",
                                     .max_response = 8 * StoreImage::page_limit.bytes,
                                     .timeout = std::chrono::seconds(20),
                                     .keeps_connection = true};

}  // namespace

Result<void> check_store_peer(const ClusterContext& node, const PeerCall& call) {
  if (std::ranges::count(node.leadership.other_coordinators(), call.from.subject) > 0) return {};
  return fail(Errc::forbidden, "only the coordinators of this cluster may copy its stores");
}

StoreTransfers::StoreTransfers(ClusterContext& node, const StoreFiles& files) : node_(node), files_(files) {
  node.peers.handle(store_rows_route, std::bind_front(&StoreTransfers::serve, this));
}

std::optional<StoreReplica> StoreTransfers::document(const std::string& name) const {
  const auto own = files_.replicas().find(name);
  if (own == files_.replicas().end() || own->second.is_marker()) return std::nullopt;
  return own->second;
}

void StoreTransfers::remember(const std::string& node, const std::string& name, const StoreState& state) {
  constexpr std::size_t max_bases =
      3;  // the last one fetched, and those before and after a commit that is on its way
  std::deque<StoreState>& bases = bases_[{node, name}];
  std::erase_if(bases, [&state](const StoreState& each) { return each.head == state.head; });
  bases.push_back(state);
  if (bases.size() > max_bases) bases.pop_front();
}

void StoreTransfers::tick() {
  std::erase_if(outgoing_, [this](const auto& each) {
    return node_.clock.now() > each.second.used_at + store_rows_route.timeout;
  });
}

void StoreTransfers::fetch(const std::string& node, const std::string& name, const std::string& head,
                           Done done) {
  fetch_page({.node = node, .body = {{"store", name}, {"head", head}, {"offset", 0}}},
             std::make_unique<StorePages>(), std::move(done));
}

void StoreTransfers::fetch_page(const PeerMessage& request, std::unique_ptr<StorePages> pages, Done done) {
  node_.peers.request(store_rows_route, request,
                      [this, next = request, pages = std::move(pages),
                       done = std::move(done)](const Result<Value>& page) mutable {
                        const Result<bool> is_last = page ? pages->add(*page) : fail(page.error());
                        if (!is_last) return done(fail(is_last.error()));
                        if (*is_last) return done(std::move(pages->image));
                        next.body.set("offset", pages->image.rows.size());
                        fetch_page(next, std::move(pages), std::move(done));
                      });
}

void StoreTransfers::serve(const PeerCall& call, NodeDone reply) {
  if (auto allowed = check_store_peer(node_, call); !allowed) return reply(fail(allowed.error()));
  const Value &store = call.body["store"], &offset = call.body["offset"];
  if (!store.is_string() || !is_service_name(store.as_string()) || offset.kind() != Value::Kind::integer ||
      offset.as_int() < 0)
    return reply(fail(Errc::invalid_request, "expected the name of a store, and an offset"));
  const std::string node = call.from.subject, name = store.as_string();
  if (offset.as_int() > 0) return reply(page_for(node, name, static_cast<std::size_t>(offset.as_int())));
  if (!reading_for_.insert(node).second)
    return reply(fail(Errc::overloaded, "the disk of " + node_.peers.self() + " does not respond in time"));
  outgoing_.erase(node);
  std::optional<std::uint64_t> since;
  if (const auto bases = bases_.find({node, name}); bases != bases_.end())
    for (const StoreState& base : bases->second)
      if (!base.head.empty() && call.body["head"] == Value(base.head)) since = base.number;
  auto read = [name, since, own = document(name), file = node_.state.path() / store_database_file(name)] {
    if (own) return image_of_document(name, *own);
    Result<StoreDatabase> database = StoreDatabase::open(file);
    return database ? StoreImage::read(*database, since) : fail(database.error());
  };
  run_on_pool(node_.loop, alive_, std::move(read),
              [this, node, name, reply = std::move(reply)](Result<StoreImage> image) mutable {
                reading_for_.erase(node);
                if (!image) return reply(fail(image.error()));
                outgoing_[node] = {name, *std::move(image)};
                reply(page_for(node, name, 0));
              });
}

Result<Value> StoreTransfers::page_for(const std::string& node, const std::string& name, std::size_t offset) {
  const auto found = outgoing_.find(node);
  if (found == outgoing_.end() || found->second.name != name)
    return fail(Errc::conflict, "the transfer was interrupted");
  found->second.used_at = node_.clock.now();
  Value page = found->second.image.page(offset);
  if (page["last"].as_bool()) {
    remember(node, name, found->second.image.state);
    outgoing_.erase(found);
  }
  return page;
}

}  // namespace p2p
