// Makes the writer's database of a store equal to its entries in etcd, in one commit. A damaged or missing file is rebuilt.
// It lists all keys to find deletions, because etcd forgets them when it compacts.
//
// Threads: the main loop. Limits: the differences are held in memory.
#pragma once

#include "database/store_databases.hpp"
#include "service_store/etcd_keys.hpp"

namespace p2p {

/// `head` is the present one in the etcd of `group`.
void catch_up_with_etcd(EtcdKeys keys, EtcdHead head, std::string group, StoreDatabases& databases,
                        ControlStore::Written done);

}  // namespace p2p
