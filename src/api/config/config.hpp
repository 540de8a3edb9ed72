// Config: all settings of a node. The folder cli fills it from flags, environment variables and files.
// Defaults are defined here, or in the struct of the folder concerned, and nowhere else. The names and
// descriptions of the settings are in config_keys.cpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "base/secrets/secret.hpp"
#include "cache/cache_settings.hpp"
#include "net/http/http_limits.hpp"

namespace p2p {

/// Settings of the built-in service `system`.
struct SystemConfig {
  std::chrono::milliseconds sample_interval{1'000};
  bool execute = true;
  std::chrono::seconds execute_timeout_max{590};
  std::size_t output_max = 256 * 1024;
  std::vector<std::string> services_allow;
  std::string processes_kill = "own";  ///< or "any", "none"
};

/// Settings of the feature `facts`.
struct FactsConfig {
  std::chrono::seconds interval{60};  ///< 0: no facts are collected
  std::string dir = "./facts.d";
  int disk_full_percent = 90;  ///< 0: no disk counts as full
};

/// How fast gossip spreads changes and detects failures; must be the same on all nodes of a cluster.
struct GossipTiming {
  std::chrono::milliseconds interval{15'000};  ///< between full exchanges of state
  /// after this time all nodes know that a silent node is dead
  std::chrono::milliseconds failure_timeout{60'000};
  std::chrono::milliseconds probe_interval{1'000};
  std::chrono::milliseconds probe_timeout{500};
  std::chrono::milliseconds spread_interval{200};
  int spread_nodes = 3;
  std::chrono::milliseconds reap_after{24 * 3'600'000};
};

/// Settings of a worker that accepts no connections, and dials a hub instead.
struct DialOutConfig {
  std::vector<std::string> hubs;  ///< empty: the node takes part in gossip
  std::string proxy;              ///< empty: that of HTTPS_PROXY; "none": none
  bool is_roaming = false;
  std::string site;
};

struct Config {
  [[nodiscard]] bool dials_out() const { return role == "worker" && !dial_out.hubs.empty(); }

  std::string role = "coordinator";   ///< or "worker"; chosen by the command, not by a key
  std::string address = "127.0.0.1";  ///< loopback only in this version
  /// none: 8001, for a worker the first free port from 8002 to 8101; 0: any
  std::optional<std::uint16_t> port;
  std::string advertise;  ///< host[:port]; empty: where it listens
  std::string node_id;    ///< empty: <role>-<port>
  std::map<std::string, std::string> tags;
  int threads = 1;
  std::string state_dir;                                    ///< filled by cli
  std::chrono::milliseconds drain_timeout{10'000};          ///< for running calls when the node stops
  std::vector<std::string> coordinators{"127.0.0.1:8001"};  ///< addresses that a worker joins
  std::chrono::milliseconds join_timeout{0};                ///< 0: no limit

  DialOutConfig dial_out;
  GossipTiming gossip;

  std::string services_dir = "./services";
  std::string compiler = "clang++-19";
  std::chrono::milliseconds scan_interval{60'000};    ///< finds changes that inotify has missed
  std::chrono::milliseconds health_interval{10'000};  ///< 0: services are checked only during rollouts
  bool watch = true;
  bool require_account = false;       ///< services that would run under the node's account are refused
  bool allow_shared_account = false;  ///< without the launcher, isolation = "account" acts like "auto"
  std::chrono::milliseconds compile_timeout{120'000};
  int compile_jobs = 0;                    ///< 0: as many as there are idle cores
  std::string sdk_include, sdk_library;    ///< location of the SDK, next to the program
  std::string sdk_python, host_program;    ///< likewise
  std::vector<std::string> forward_allow;  ///< what `forward` may reach besides loopback
  std::string program;                     ///< the path of p2p_admin itself
  /// Environment variables for services that request them.
  std::map<std::string, std::string, std::less<>> variables{};

  std::string secret_file;  ///< the file that jwt_secret was read from, if a key names one
  /// set: tokens are HS256; else they are signed with Ed25519 keys of the state directory
  std::optional<Secret> jwt_secret;
  /// accepted but not used for new tokens, while the secret is being replaced
  std::optional<Secret> jwt_previous;
  std::chrono::seconds token_ttl{24 * 3600};
  bool local_trust = true;
  CacheSettings cache;

  std::string tls_cert, tls_key;  ///< PEM files with a certificate for browsers; both or neither

  HttpLimits http;
  std::size_t rate_per_user = 1'000;         ///< requests a second from other machines; 0: no limit
  std::vector<std::string> allowed_origins;  ///< of web pages that may call this node from a browser
  std::string ui_url;                        ///< for links in notifications; empty: this node
  struct Endpoints {
    bool write = false;
    std::string dir;  ///< empty: beside the state directory
    std::vector<std::string> expect;
  } endpoints;
  std::string ui_dir;                              ///< with the files of the page; empty: the program's own
  std::chrono::milliseconds call_timeout{30'000};  ///< for methods without a timeout of their own
  std::size_t max_in_flight = 1024;
  json::Limits json;

  LogLevel log_level = LogLevel::info;
  Log::Format log_format = Log::Format::text;
  std::string log_file;           ///< empty: stderr
  std::size_t log_ring = 10'000;  ///< lines

  bool metrics = true;  ///< false: GET /metrics responds 404
  SystemConfig system;
  FactsConfig facts;
  std::string audit_file;                 ///< empty: audit.jsonl in the node's folder of the state directory
  std::chrono::seconds audit_max_age{0};  ///< 0: no limit
  std::size_t audit_max_size = 0;         ///< 0: no limit
  bool audit_summaries = false;           ///< audit.service_calls is "summary"
  int ready_fd = -1;  ///< file descriptor that gets one line of JSON when the node is ready; a flag only
  std::string notify_socket;  ///< of systemd, for the state of the node; empty: nobody waits for it

  /// Key -> where its value comes from: "flag --port", "env P2P_NODE_PORT", "/etc/p2p_admin/config.toml:3".
  /// Keys with their default are absent.
  std::map<std::string, std::string, std::less<>> origins;
  /// Key -> the new value, as text, of settings that were changed while the node runs but need a restart.
  std::map<std::string, std::string, std::less<>> pending_restart;
  /// Warnings to log once the log is open, such as an environment variable that looks like a setting and is
  /// none.
  std::vector<std::string> warnings;
};

}  // namespace p2p
