// check_redis_server: connects to a Redis as a node does, and sends it a command of each kind. For commands that tell
// what a node could do with it; a node finds out by itself (RedisCache).
//
// Threads: any. Blocks, for two seconds at most.
#pragma once

#include <map>

#include "cache/redis_address.hpp"
#include "cache/redis_troubles.hpp"

namespace p2p {

/// What does not work; empty: all does.
[[nodiscard]] std::map<RedisUse, RedisTrouble> check_redis_server(RedisAddress address);

}  // namespace p2p
