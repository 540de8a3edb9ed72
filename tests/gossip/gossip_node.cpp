// p2p_gossip_node: gossip alone, on any address: GossipDriver with its sockets, thread and keys, and an HTTP
// server that answers "hello" on the same port. For tests that need more than a node allows: other addresses
// than loopback's, quicker settings, events.
//
//   p2p_gossip_node --id a --listen 10.0.0.1:8001 --keys FILE [--seed HOST:PORT]... [--tag K=V]...
//                   [--set probe_interval_ms=100]...
//
// FILE is a node's gossip.keys. Each change is a line of JSON on stdout, as are a rival and the end of a
// leave; what it logs goes to stderr. Commands come by stdin, a line each, and its end ends the program:
//
//   tags K=V...   event NAME PAYLOAD   forget NODE   drain   leave
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>
#include <thread>

#include <unistd.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "cluster/gossip_driver.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/loop.hpp"

namespace p2p {
namespace {

[[noreturn]] void die(const std::string& why) {
  std::fprintf(stderr, "p2p_gossip_node: %s\n", why.c_str());
  std::exit(2);
}

struct Hello final : HttpHandler {
  void on_request(const HttpRequest&, HttpExchange& exchange) override {
    exchange.respond({.body = "hello"});
  }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error&, std::string&) override { return {}; }
};

void say(const Value& line) {
  std::string text = json::dump(line) + '\n';
  if (::write(STDOUT_FILENO, text.data(), text.size()) < 0) std::_Exit(3);
}

Value as_object(const gossip::Tags& tags) {
  Object object;
  for (const auto& [key, value] : tags) object.push_back({key, value});
  return object;
}

std::string_view kind_name(gossip::MemberEventKind kind) {
  using Kind = gossip::MemberEventKind;
  switch (kind) {
    case Kind::joined: return "joined";
    case Kind::updated: return "updated";
    case Kind::suspected: return "suspected";
    case Kind::alive_again: return "alive_again";
    case Kind::failed: return "failed";
    case Kind::left: return "left";
    case Kind::forgotten: return "forgotten";
    case Kind::user_event: return "user_event";
    case Kind::conflict: return "conflict";
  }
  return "?";
}

/// Each change as a line.
struct Teller final : GossipListener {
  explicit Teller(const Clock& clock_to_use) : clock(clock_to_use) {}

  void on_cluster_changed(const ClusterViewPtr& view,
                          const std::vector<gossip::MemberEvent>& events) override {
    Object members;
    for (const ClusterMember& one : view->members())
      members.push_back({one.id, Value{{"at", one.endpoint.text()},
                                       {"status", std::string(status_name(one.status))},
                                       {"incarnation", std::int64_t{one.incarnation}},
                                       {"tags", as_object(one.tags.all())}}});
    Array happened;
    for (const gossip::MemberEvent& one : events)
      happened.push_back(Value{{"kind", std::string(kind_name(one.kind))},
                               {"node", one.node ? one.node->name : std::string()},
                               {"name", one.name},
                               {"payload", std::string(one.payload.begin(), one.payload.end())}});
    say(Value{{"ms", clock.now().time_since_epoch().count() / 1'000'000},
              {"joined", view->joined},
              {"detached", view->detached},
              {"members", std::move(members)},
              {"events", std::move(happened)}});
  }
  void on_id_conflict(const Endpoint& at) override { say(Value{{"rival", at.text()}}); }
  void on_left() override { say(Value{{"left", true}}); }

  const Clock& clock;
};

using Setting = std::pair<std::string, std::string>;

Setting split(const std::string& word) {
  const std::size_t sign = word.find('=');
  if (sign == std::string::npos) die(word + ": KEY=VALUE is wanted");
  return {word.substr(0, sign), word.substr(sign + 1)};
}

void set(gossip::SerfConfig& config, const Setting& setting) {
  const auto& [key, text] = setting;
  const long value = std::atol(text.c_str());
  gossip::SwimConfig& swim = config.swim;
  if (key == "probe_interval_ms")
    swim.probe_interval_ms = value;
  else if (key == "probe_timeout_ms")
    swim.probe_timeout_ms = value;
  else if (key == "gossip_interval_ms")
    swim.gossip_interval_ms = value;
  else if (key == "push_pull_interval_ms")
    swim.push_pull_interval_ms = value;
  else if (key == "suspicion_max_ms")
    swim.suspicion_max_ms = value;
  else if (key == "reconnect_interval_ms")
    config.reconnect_interval_ms = value;
  else
    die(key + ": no such setting");
}

GossipSettings settings_of(int count, char** words) {
  GossipSettings settings;
  for (int i = 1; i + 1 < count; i += 2) {
    const std::string option = words[i], value = words[i + 1];
    if (option == "--id")
      settings.node_id = value;
    else if (option == "--seed")
      settings.seeds.push_back(value);
    else if (option == "--tag")
      settings.tags.insert(split(value));
    else if (option == "--set")
      set(settings.config, split(value));
    else if (option == "--listen") {
      const std::size_t colon = value.rfind(':');
      if (colon == std::string::npos) die(value + ": ADDRESS:PORT is wanted");
      const auto at = Endpoint::parse(value.substr(0, colon),
                                      static_cast<std::uint16_t>(std::atoi(value.c_str() + colon + 1)));
      if (!at) die(value + " is no address");
      settings.listen = settings.advertise = *at;
    } else if (option == "--keys") {
      std::ifstream file(value, std::ios::binary);
      const std::string bytes((std::istreambuf_iterator<char>(file)), {});
      for (std::size_t at = 0; at + 32 <= bytes.size(); at += 32)
        settings.keys.emplace_back(bytes.substr(at, 32));
    } else
      die(option + ": no such option");
  }
  return settings;
}

void obey(GossipDriver& driver, const std::string& line) {
  std::istringstream words(line);
  std::string command, word, payload;
  words >> command;
  if (command == "tags") {
    gossip::Tags tags;
    while (words >> word) tags.insert(split(word));
    if (auto told = driver.set_tags(std::move(tags)); !told) die(told.error().message());
  } else if (command == "event") {
    words >> word >> payload;
    driver.user_event(word, payload);
  } else if (command == "forget") {
    words >> word;
    driver.forget_node(word, [](const Result<void>&) {});
  } else if (command == "drain") {
    driver.set_draining(true);
  } else if (command == "leave") {
    driver.leave();
  } else {
    die(command + ": no such command");
  }
}

int run(int count, char** words) {
  SystemClock clock;
  SystemRandom random;
  BlockingPool pool(2);
  Log log(LogLevel::debug);
  Loop loop(clock, &pool);
  Teller teller(clock);
  Hello hello;
  GossipSettings settings = settings_of(count, words);
  std::unique_ptr<GossipDriver> driver;
  HttpServer server(loop, hello, log, {}, "");
  server.divert_non_http(std::string("\x00\x06\x08\x09\x0a\xf4", 6), [&](HttpServer::Diverted one) {
    driver->accept_stream(one.socket.release(), one.client, std::move(one.read));
  });
  const Result<Endpoint> at = server.listen(settings.listen);
  if (!at) die(at.error().message());
  settings.listen = settings.advertise = *at;
  auto made = GossipDriver::make(std::move(settings), loop, teller, clock, random, pool, log);
  if (!made) die(made.error().message());
  driver = *std::move(made);
  const auto wall = std::chrono::duration_cast<std::chrono::seconds>(clock.wall().time_since_epoch());
  say(Value{{"listens", at->text()}, {"wall", std::int64_t{wall.count()}}});
  driver->start();
  std::thread([&] {
    for (std::string line; std::getline(std::cin, line);) loop.post([&, line] { obey(*driver, line); });
    std::_Exit(0);  // without a word to the others: as one that is killed
  }).detach();
  loop.run();
  return 0;
}

}  // namespace
}  // namespace p2p

int main(int count, char** words) { return p2p::run(count, words); }
