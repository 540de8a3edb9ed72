// For tests: a coordinator and two workers with their access tables, without a network: requests are function calls.
#pragma once

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "access/users/access_control.hpp"
#include "auth/authenticator.hpp"
#include "auth/sso_admission.hpp"
#include "auth/token_endpoint.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "fleet/fleet_kit_test.hpp"
#include "pki/pki_test_kit.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p::test_access {

class SeededRandom final : public Random {
 public:
  explicit SeededRandom(std::uint64_t seed) : engine_(seed) {}
  void fill(std::span<std::byte> bytes) override {
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(engine_());
  }

 private:
  std::mt19937_64 engine_;
};

/// The wall clock of one machine, which can be set.
class SteppedClock final : public Clock {
 public:
  explicit SteppedClock(const Clock& right) : right_(right) {}
  [[nodiscard]] Instant now() const override { return right_.now(); }
  [[nodiscard]] Instant coarse_now() const override { return right_.now(); }
  [[nodiscard]] WallTime wall() const override { return right_.wall() + error; }

  std::chrono::seconds error{0};

 private:
  const Clock& right_;
};

class Cluster {
 public:
  /// The files of a state directory that decide who has access.
  using Backup = std::map<std::string, std::string>;

  struct Node {
    Node(Cluster& all, std::string name)
        : cluster(all), id(std::move(name)), role(id == "web1" ? "coordinator" : "worker"), clock(all.clock) {
      EXPECT_TRUE(state.write(access_file, cluster.first_document_.reveal()));
      EXPECT_TRUE(state.write("seed", std::string(32, id.back())));
      start();
    }

    /// Also restarts it: only its files remain.
    void start() {
      control.reset();
      sync.reset();
      peers.emplace(cluster.loop, id, network());
      leadership.emplace(*peers);
      if (role == "coordinator") open_enrolment();
      store = AccessStore::open(state, cluster.ca.certificate(), enrolment ? &enrolment->ca() : nullptr,
                                clock, cluster.random)
                  .value();
      authenticator.emplace(signing_keys(), test_pki::cluster_id, cluster.random);
      leadership->use_signer({&cluster.ca.certificate(), enrolment ? &enrolment->ca() : nullptr});
      sync.emplace(*peers, *leadership, cluster.log, *store, sync_hooks());
      control.emplace(control_parts());
      if (enrolment) (void)sync->survey_before_start();
      sync->table().changed(false);
      control->replace_retired_signing_key();
    }
    [[nodiscard]] KeyRing signing_keys() const {
      return KeyRing::from_seed(state.read("seed").value()).value();
    }
    [[nodiscard]] AccessTablePtr table() const { return store->table(); }

    Cluster& cluster;
    const std::string id, role;
    SteppedClock clock;
    test_state::TempFolder folder;
    StateDir state = StateDir::open(folder / "state").value();
    std::string tag;  ///< as announced
    std::optional<Peers> peers;
    std::optional<Leadership> leadership;
    std::optional<InventorySync> inventory;
    std::optional<Enrolment> enrolment;
    std::unique_ptr<AccessStore> store;
    std::optional<Authenticator> authenticator;
    std::optional<AccessSync> sync;
    std::optional<AccessControl> control;
    bool is_reachable = true;

   private:
    void open_enrolment() {
      EXPECT_TRUE(load_cluster_keys(state, cluster.random));
      inventory.emplace(InventorySync::Parts{state, clock, cluster.log, cluster.no_peers_, "inventory.json",
                                             test_pki::cluster_id, id, id, true});
      Enrolment::Parts parts{state,
                             clock,
                             cluster.random,
                             test_pki::cluster_id,
                             [this] { return store->document(); },
                             [](const std::string&) { return false; },
                             &*inventory,
                             [this] { return table(); }};
      parts.spend = [this](const AccessTable::SpentToken& use) { return control->spend_token(use); };
      parts.publish = [this](const AccessTable::SpentToken& revocation, Enrolment::Done done) {
        control->revoke_enrolment_token(revocation, std::move(done));
      };
      enrolment.emplace(
          Enrolment::open(ClusterCa::load(cluster.ca.certificate(), cluster.ca.private_key().clone()).value(),
                          std::move(parts))
              .value());
    }

    Peers::Network network() {
      return {.members = [this] { return cluster.view_of(id); },
              .send =
                  [this](PeerHttpRequest request, PeerHttpClient::Done done) {
                    cluster.send(*this, std::move(request), std::move(done));
                  },
              .set_tag = [this](std::string_view, std::string value) { tag = std::move(value); },
              .forget = [this](std::string node, auto) { cluster.forgotten.push_back(std::move(node)); }};
    }

    AccessSync::Hooks sync_hooks() {
      return {.apply =
                  [this](bool is_foreign) {
                    EXPECT_TRUE(authenticator->use(table()));
                    if (is_foreign) cluster.loop.post([this] { control->resume(); });
                  },
              .merged = [](const std::string&) {},
              .find_addresses = [](AccessSync::Found found) { found({}); }};
    }

    AccessControl::Parts control_parts() {
      return {.table = sync->table(),
              .peers = *peers,
              .leadership = *leadership,
              .enrolment = enrolment ? &*enrolment : nullptr,
              .clock = clock,
              .random = cluster.random,
              .self = {test_pki::cluster_id, role, id},
              .token_lifetime = std::chrono::hours(1),
              .signing_key = [this] { return signing_keys().public_key(); },
              .use_signing_key =
                  [this](const Secret& seed) {
                    EXPECT_TRUE(state.write("seed", seed.reveal()));
                    return authenticator->replace_keys(signing_keys());
                  },
              .drop_machine = [](const std::string&) { return Result<void>(); },
              .sso = {.logins_of = [this](const std::string& user) { return sso_logins_of(user); }}};
    }

    [[nodiscard]] std::vector<SsoLogin> sso_logins_of(const std::string& user) const {
      std::vector<SsoLogin> logins;
      for (const auto& [key, login] : cluster.sso.logins)
        if (login.user == user) logins.push_back(login);
      return logins;
    }
  };

  explicit Cluster(std::uint64_t seed = 1) : random(seed) {
    AccessTable first;
    first.version = 1;
    first.token_keys = {{KeyRing::from_seed(Secret(std::string(32, '1')))->public_key(), {}}};
    first.gossip_keys = {std::string(32, 'g')};
    first_document_ = AccessStore::sign(ca, first).value();
    for (const char* name : {"web1", "web2", "web3"}) nodes[name] = std::make_unique<Node>(*this, name);
  }

  Node& node(const std::string& name) { return *nodes.at(name); }

  ClusterViewPtr view_of(const std::string& self) {
    std::vector<ClusterMember> members;
    for (const auto& [name, one] : nodes) {
      if (one == nullptr) continue;
      ClusterMember& member = members.emplace_back();
      member.id = name;
      member.is_self = name == self;
      member.status = one->is_reachable ? MemberStatus::alive : MemberStatus::dead;
      member.tags = {{"inst", "1"}, {"role", one->role}, {std::string(access_spec.tag), one->tag}};
    }
    return std::make_shared<const ClusterView>(std::move(members));
  }

  /// The node hears the tags of the others.
  void gossip(const std::string& name) {
    if (node(name).is_reachable) node(name).sync->table().cluster_changed(*view_of(name));
    loop.run_ready();
  }
  void settle() {
    for (int round = 0; round < 4; ++round)
      for (const auto& [name, one] : nodes) gossip(name);
  }

  Backup back_up() {
    Backup backup;
    for (const char* file : {"access.json", "enrolment.json", "seed"})
      if (const Result<Secret> text = node("web1").state.read(file)) backup[file] = text->reveal();
    backup["sso.json"] = json::dump(to_stored(sso));
    return backup;
  }
  /// The coordinator starts without asking the workers, as when they are off.
  void restore(const Backup& backup) {
    std::filesystem::remove(node("web1").state.path() / "enrolment.json");
    for (const auto& [file, text] : backup) EXPECT_TRUE(node("web1").state.write(file, text));
    sso = from_stored<SsoTable>(json::parse(backup.at("sso.json")).value()).value();
    node("web1").start();
  }

  /// Runs a request of the coordinator to its end.
  template <class Start>
  Result<Value> run(Start start) {
    std::optional<Result<Value>> result;
    start(*node("web1").control,
          [&](const auto& done) { result = done ? Result<Value>(to_response(*done)) : fail(done.error()); });
    loop.run_ready();
    return result ? *result : fail(Errc::timeout, "no result");
  }
  Result<Value> add_user(const Value& request, const Caller& by = {}) {
    return run([&](AccessControl& control, auto done) {
      control.add_user(from_request<UserRequest>(request).value(), by, done);
    });
  }
  Result<Value> remove_user(const std::string& name) {
    return run([&](AccessControl& control, auto done) { control.remove_user(name, true, done); });
  }
  Result<Value> set_role(const std::string& name, Role role) {
    return run(
        [&](AccessControl& control, auto done) { control.set_user(name, {.role = role}, true, done); });
  }
  /// As SsoLogins, once the provider has vouched for `name`. A user who has lost all rights gets no login, and no error.
  Result<Value> log_in_with_sso(const std::string& name, const std::vector<std::string>& groups, char key) {
    const WallTime now = node("web1").clock.wall();
    const auto admit = [&](AccessTable& table) -> Result<void> {
      const auto admitted =
          admit_identity(table, {identity_of("https://id.example.com", name), name, groups}, now);
      if (!admitted) return fail(admitted.error());
      return {};
    };
    Result<Value> changed = run([&](AccessControl& control, auto done) { control.revoke(admit, {}, done); });
    const AccessTablePtr table = node("web1").table();
    if (const User* const user = table->find_user(name);
        changed && user != nullptr && user->effective_role() != Role::none)
      sso.add_login({user_keys(key).public_key(), name, user->id(), table->login_epoch(*user), now,
                     now + SsoLogin::lifetime},
                    {}, *table, now);
    return changed;
  }
  Result<Value> revoke(const Value& request) {
    return run([&](AccessControl& control, auto done) {
      control.revoke_tokens(from_request<RevocationRequest>(request).value(), done);
    });
  }
  Result<Value> claim(const Value& claim_text, char key, const char* name = nullptr) {
    const auto token = EnrolmentToken::parse(claim_text.as_string());
    Value request{{"token_id", token->id},
                  {"secret", std::string(token->secret.reveal())},
                  {"public_key", base64url(user_keys(key).public_key())}};
    if (name != nullptr) request.set("name", name);
    return run([&](AccessControl& control, auto done) {
      control.claim(from_request<LoginRequest>(request).value(), done);
    });
  }
  Result<Value> join(const Value& token_text, const std::string& name) {
    const auto token = EnrolmentToken::parse(token_text.as_string());
    const Value request{{"token_id", token->id},
                        {"secret", std::string(token->secret.reveal())},
                        {"node_id", name},
                        {"certificate_request", certificate_request_}};
    return run([&](AccessControl&, auto done) {
      node("web1").enrolment->join(from_request<JoinRequest>(request).value(),
                                   Endpoint::parse("10.0.0.6", 40'000).value(), done);
    });
  }

  static KeyRing user_keys(char seed) { return KeyRing::from_seed(Secret(std::string(32, seed))).value(); }
  std::string assertion(char seed, const std::string& user, const std::string& to,
                        std::chrono::seconds clock_error = {}, std::string_view amr = "key") {
    TokenClaims claims;
    claims.subject = user;
    claims.jti = std::to_string(random.next());
    claims.role = Role::viewer;
    claims.amr = amr;
    claims.issued = claims.not_before =
        std::chrono::floor<std::chrono::seconds>(node(to).clock.wall() + clock_error);
    claims.expires = claims.issued + std::chrono::seconds(60);
    const CertificateIdentity server{test_pki::cluster_id, node(to).role, to};
    return *sign_token(claims, user_keys(seed),
                       {.issuer = "p2p://" + test_pki::cluster_id, .audience = server.uri()});
  }
  bool logs_in(char seed, const std::string& user, const std::string& at) {
    return node(at).control->authenticate(assertion(seed, user, at)).has_value();
  }
  Result<CallerPtr> sso_caller(char seed, const std::string& user, const std::string& at = "web1") {
    return node(at).control->authenticate(assertion(seed, user, at, {}, sso_amr));
  }

  SsoTable sso;  ///< of the coordinator
  ManualClock clock;
  ManualExecutor loop{clock};
  SeededRandom random;
  CaptureLog log;
  const ClusterCa ca = ClusterCa::create(test_pki::cluster_id, clock.wall()).value();
  std::map<std::string, std::unique_ptr<Node>> nodes;
  std::vector<std::string> forgotten;
  /// Called just before a node gets a document.
  std::function<void(const Node& from, const Node& to, std::string_view document)> on_document =
      [](const Node&, const Node&, std::string_view) {};

 private:
  void send(Node& from, PeerHttpRequest request, PeerHttpClient::Done done) {
    Node& to = node(request.node);
    loop.post([this, &from, &to, request = std::move(request), done = std::move(done)]() mutable {
      if (!from.is_reachable || !to.is_reachable) return done(fail(Errc::node_unreachable, "gone"));
      if (request.json.empty()) on_document(to, from, to.store->document());
      if (const Value body = json::parse(request.json).value_or(Value()); body["document"].is_string())
        on_document(from, to, body["document"].as_string());
      test_fleet::deliver(*to.peers, from.id, request, std::move(done));
    });
  }

  Peers no_peers_{loop, "web1", {.members = [] { return std::make_shared<const ClusterView>(); }}};
  Secret first_document_;
  const std::string certificate_request_ = test_pki::new_request();
};

}  // namespace p2p::test_access
