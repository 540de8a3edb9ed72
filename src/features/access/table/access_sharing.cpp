// AccessFeature: connects its documents to the store that three or more coordinators share.
#include "access/access.hpp"
#include "access/joining/network_mode.hpp"
#include "etcd/etcd_program.hpp"
#include "etcd/local_etcd.hpp"

namespace p2p {
namespace {

constexpr std::string_view shared_seed_name = "seed";

}  // namespace

void AccessFeature::open_shared_store() {
  const auto address_of = [this](const std::string& id) -> std::optional<ServerAddress> {
    const std::optional<ClusterMember> member = coordinators_->locate(id);
    return member ? std::optional(identity_->address_of(*member)) : std::nullopt;
  };
  const auto activate_group = [this] {
    return sync_->table().commit([](AccessTable& table) {
      table.roster.is_group_active = true;
      ++table.roster.serial;
      return Result<void>();
    });
  };
  const LocalEtcdMember::Parts member{
      loop_, node_.log, node_.peers, node_.channels, etcd_search_path(node_.config.variables), address_of};
  node_.leadership.use_store(
      etcd_.emplace(EtcdStore::Parts{.loop = loop_,
                                     .log = node_.log,
                                     .peers = node_.peers,
                                     .host = std::make_unique<LocalEtcd>(member, node_.state),
                                     .random = node_.random,
                                     .activate = activate_group,
                                     .took_over = [this] { return begin_writing(); },
                                     .stepped_down = [this] { use_roster(); }}));
}

/// They are applied in the order of their names, so the table comes before the labels that depend on it.
void AccessFeature::add_shared_documents() {
  store_->share(*etcd_);
  etcd_->add(std::string(AccessStore::shared_name),
             {.read = [this] { return std::string(store_->document()); },
              .apply = std::bind_front(&AccessFeature::adopt_table, this)});
  etcd_->add(std::string(Enrolment::shared_name), {.read = [this] { return enrolment_->document(); },
                                                   .apply = std::bind_front(&Enrolment::adopt, enrolment())});
  etcd_->add(std::string(InventorySync::shared_name),
             {.read = [this] { return inventory_->shared_document(); },
              .apply = std::bind_front(&InventorySync::adopt, &*inventory_)});
  etcd_->add(std::string(InventorySync::shared_changes_name),
             {.read = [] { return std::string(); },
              .apply = [this](std::string_view) { return inventory_->adopt_changes(); }});
  etcd_->all_read_journals = [this] { return inventory_->all_read_journals(); };
  etcd_->permits_databases = [this](const std::string& id) { return inventory_->has_reported_permit(id); };
  etcd_->add(std::string(shared_seed_name),
             {.read = [this] { return std::string(read_jwt_seed(node_.state).value_or(Secret()).reveal()); },
              .apply = std::bind_front(&AccessFeature::adopt_signing_key, this)});
}

void AccessFeature::use_roster() {
  const AccessTablePtr table = store_->table();
  std::vector<std::string> ids, addresses;
  for (const AccessTable::Coordinator& coordinator : table->coordinators()) {
    ids.push_back(coordinator.node_id);
    addresses.push_back(coordinator.address);
  }
  const bool is_in_group =
      table->uses_etcd() && table->is_coordinator(node_.facts.node_id) && !node_.leadership.has_resigned();
  if (etcd_)
    etcd_->use_group(is_in_group ? StoreGroup{table->roster.group, table->roster.is_group_active, ids}
                                 : StoreGroup());
  node_.leadership.use_coordinators(std::move(ids), std::move(addresses));
  inventory_->set_coordinator(node_.leadership.is_leader());
}

/// Workers learn from the roster where to send their requests.
Result<void> AccessFeature::begin_writing() {
  sync_->table().changed(true);  // merges tables that have diverged, and resumes a change of keys
  const std::string& self = node_.facts.node_id;
  const bool is_other = store_->table()->roster.members.front().node_id != self;
  Result<void> committed;  // AccessStore reports inside the call
  sync_->table().commit_later([&self](AccessTable& table) { return table.make_writer(self); },
                              [&committed](const Result<void>& result) { committed = result; });
  if (committed && is_other) node_.audit.record_own("coordinators.elect", self);
  return committed;
}

Result<void> AccessFeature::adopt_table(std::string_view document) {
  if (auto accepted = sync_->table().accept(document); !accepted) return fail(std::move(accepted.error()));
  if (!store_->save_error().empty()) store_->save();
  return store_->save_error().empty() ? Result<void>()
                                      : fail(Errc::unavailable, std::string(store_->save_error()));
}

/// The new key is known to all nodes; the coordinators sign with it, also after a restart.
Result<void> AccessFeature::use_signing_key(const Secret& seed) {
  ControlStore& store = node_.leadership.store();
  if (auto committed = store.commit(shared_seed_name, seed.reveal()); !committed) return committed;
  return store.saved(shared_seed_name, adopt_signing_key(seed.reveal()));
}

/// Every new writer applies the key again, and must not wait for the disk if it is unchanged.
Result<void> AccessFeature::adopt_signing_key(std::string_view seed) {
  if (read_jwt_seed(node_.state).value_or(Secret()).reveal() != seed)
    if (auto written = write_jwt_seed(node_.state, Secret(std::string(seed))); !written) return written;
  return hooks_.use_token_keys([&] { return make_keys(node_.config, Secret(std::string(seed)), true); });
}

}  // namespace p2p
