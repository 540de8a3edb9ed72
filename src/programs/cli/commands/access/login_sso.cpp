// login --sso: registers a new login key with the code that the identity provider gives to the user's browser.
#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "access/sso/sso_documents.hpp"
#include "auth/key_ring.hpp"
#include "base/log/log_line.hpp"
#include "base/secrets/digest.hpp"
#include "cli/commands/access/first_contact.hpp"
#include "cli/commands/access/login.hpp"
#include "cli/commands/access/sso_listener.hpp"
#include "cli/commands/access/ui_browser.hpp"
#include "cli/connection/saved_sso.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/details.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_sso_attempt{3600};

Result<std::string> read_ca_hash(const Invocation& args) {
  constexpr std::size_t hash_bytes = 32;
  std::string hash(without_white_space(args.text("sso")).reveal());
  if (from_base64url(hash).value_or("").size() == hash_bytes) return hash;
  return fail(Errc::invalid_params, "--sso: expected the hash of the cluster's CA, which has 43 characters",
              Value{{"hint", "an administrator can print the whole command with 'p2p_admin sso show'"}});
}

bool has_local_login(const ClientEnvironment& environment, const std::string& context) {
  const auto login = read_login(environment.config_dir, context);
  return login && *login && !read_saved_sso(environment.config_dir, context);
}

/// The context with an earlier single sign-on to this cluster: preferably the current one, or one with this address.
std::string earlier_sso_context(const ClientEnvironment& environment, const Contexts& contexts,
                                const FirstContact& node) {
  const std::string& current = environment.context.empty() ? contexts.current : environment.context;
  std::string best;
  int best_rank = 0;
  for (const SavedContext& context : contexts.all) {
    const std::optional<SavedSso> saved = read_saved_sso(environment.config_dir, context.name);
    if (!saved || saved->login.cluster_id != node.cluster_id()) continue;
    const int rank = 1 + (context.coord == node.address() ? 2 : 0) + (context.name == current ? 1 : 0);
    if (rank <= best_rank) continue;
    best = context.name;
    best_rank = rank;
  }
  return best;
}

/// A local user's key is never replaced: only an administrator could give another, and it works while the provider is down.
Result<std::string> sso_context_name(const Invocation& args, const ClientEnvironment& environment,
                                     const Contexts& contexts, const FirstContact& node) {
  if (args.has("context")) {
    std::string name = args.text("context");
    if (args.has("dry-run") || !has_local_login(environment, name)) return name;
    return fail(
        Errc::conflict, fmt::format("context '{}' has the key of a local user, which would be lost", name),
        Value{{"hint", "choose another name, or delete the key first: p2p_admin logout --context " + name}});
  }
  if (std::string earlier = earlier_sso_context(environment, contexts, node); !earlier.empty())
    return earlier;
  std::string name = context_name_for(contexts, node.address());
  if (!has_local_login(environment, name)) return name;
  name = "sso";
  for (int number = 2; contexts.find(name); ++number) name = fmt::format("sso-{}", number);
  return name;
}

/// A program that opens links would also run a file, or take a text for an option.
bool is_web_address(std::string_view url) {
  return (url.starts_with("https://") || url.starts_with("http://")) &&
         std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~'; });
}

Value previewed_rules(const Value& rules) {
  Value shown = Value::array();
  for (std::size_t i = 0; i < rules.size(); ++i) {
    Value rule = Value::object();
    for (const char* name : {"action", "nodes", "labels", "as", "ports", "group", "expires", "id"})
      if (const Value& member = rules[i][name]; member.is_string() || member.size() > 0)
        rule.set(name, member);
    shown.push_back(std::move(rule));
  }
  return shown;
}

std::string sso_error_text(const Error& error) {
  return error.message() + '\n' + string_or_empty(error.detail()["hint"]);
}

class SsoSignIn {
 public:
  SsoSignIn(const Invocation& args, CliContext& cli, FirstContact& node, std::string context)
      : args_(args), cli_(cli), node_(node), context_(std::move(context)), listener_(cli) {}

  Result<int> run() {
    const Result<SsoCallback> callback = ask_provider();
    if (!callback) return fail(callback.error());
    const Result<Value> outcome = finish(*callback);
    if (!outcome) return report_failure(outcome.error());
    for (std::size_t i = 0; i < (*outcome)["warnings"].size(); ++i)
      cli_.terminal.err("warning: " + cell_text((*outcome)["warnings"][i]) + '\n');
    if (args_.has("dry-run")) return report_preview(*outcome);
    if (auto saved = save(*outcome); !saved) return report_failure(saved.error());
    const std::string user = cell_text((*outcome)["user"]), role = cell_text((*outcome)["role"]);
    listener_.tell_browser(200, "You are logged in",
                           fmt::format("You are {}, with the role {}. You can close this page.", user, role));
    return report_login(args_, cli_, context_, user, role);
  }

 private:
  Result<SsoCallback> ask_provider() {
    const std::optional<SavedSso> earlier = read_saved_sso(cli_.environment.config_dir, context_);
    const Result<std::int64_t> wanted =
        args_.number("port", earlier ? earlier->port : sso_default_port, 0, 65535);
    if (!wanted) return fail(wanted.error());
    SystemRandom random;
    fresh_ = {UserLogin::make(random), static_cast<std::uint16_t>(*wanted)};
    const Result<std::uint16_t> port = listener_.listen(fresh_.port);
    if (!port && fresh_.port == 0) return fail(port.error());
    const Result<Value> started = start(port.value_or(fresh_.port), earlier);
    if (!started) return fail(started.error());
    const std::string url = string_or_empty((*started)["authorization_url"]),
                      state = string_or_empty((*started)["state"]);
    const Value& seconds = (*started)["expires_in"];
    if (!is_web_address(url) || state.empty() || seconds.kind() != Value::Kind::integer)
      return fail(Errc::unavailable, node_.address() + " sent no usable address of the identity provider",
                  Value{{"hint", "an administrator can check the provider with 'p2p_admin sso show'"}});
    show_address(url, port);
    return listener_.wait(state, std::clamp(std::chrono::seconds(seconds.as_int()), {}, longest_sso_attempt));
  }

  Result<Value> start(std::uint16_t port, const std::optional<SavedSso>& earlier) {
    const Result<std::string> key = fresh_.login.public_key();
    if (!key) return fail(key.error());
    Value request{
        {"public_key", *key}, {"redirect_uri", sso_loopback_address(port)}, {"device", own_device_name()}};
    if (earlier && earlier->login.cluster_id == node_.cluster_id())
      if (const Result<std::string> old = earlier->login.public_key()) request.set("replaces", *old);
    return node_.post("/auth/sso/start", request);
  }

  void show_address(const std::string& url, const Result<std::uint16_t>& port) {
    if (!port)
      cli_.terminal.err(fmt::format("cannot listen on port {} ({}), so you must paste the final address\n",
                                    fresh_.port, escape_control(port.error().message())));
    cli_.terminal.note("to log in, open this address in a browser:\n");
    cli_.terminal.err(url + '\n');
    cli_.terminal.note(
        port ? "waiting for the browser; if it runs on another machine, it ends at a page that does "
               "not load: paste the address of that page here\n"
             : "then paste the address at which the browser ends, even if that page does not load\n");
    if (args_.has("no-browser")) return;
    open_browser(listener_.loop(), read_desktop_environment(), url, [this](const std::string& why) {
      cli_.terminal.err("cannot open a browser (" + escape_control(why) + "); open the address yourself\n");
    });
  }

  Result<Value> finish(const SsoCallback& callback) {
    const Result<KeyRing> ring = KeyRing::from_seed(fresh_.login.seed);
    if (!ring) return fail(ring.error());
    const Value request{
        {"state", callback.state},
        {"code", callback.code},
        {"iss", callback.iss},
        {"error", callback.error},
        {"error_description", callback.error_description},
        {"signature", base64url(ring->signing().sign(sso_signed_text(callback.state, callback.code)))}};
    const std::string path = "/auth/sso/finish";
    return node_.post(args_.has("dry-run") ? dry_run_target(path) : path, request);
  }

  Result<void> save(const Value& outcome) {
    std::optional<GrantedAccess> access = node_.read_access(outcome, std::move(fresh_.login));
    if (!access) return fail(Errc::unavailable, node_.address() + " sent an invalid response; log in again");
    fresh_.login = std::move(access->login);
    return replace_login(cli_, context_, access->address, [&] {
      return write_saved_sso(cli_.environment.config_dir, context_, fresh_, access->ca_certificate);
    });
  }

  Result<int> report_failure(const Error& error) {
    listener_.tell_browser(error_entry(error.code()).http_status, "The login has failed",
                           sso_error_text(error));
    return fail(error);
  }

  Result<int> report_preview(const Value& outcome) {
    const bool is_allowed = outcome["allowed"] == Value(true);
    const Error refusal(Errc::forbidden, "the login would be refused: " + string_or_empty(outcome["refusal"]),
                        Value{{"hint", outcome["hint"]}});
    listener_.tell_browser(200, "Dry run: you are not logged in",
                           is_allowed ? "The login would succeed. The terminal shows your claims and rights."
                                      : sso_error_text(refusal));
    if (is_machine_readable(cli_.output)) {
      print_document(cli_.terminal, cli_.output, outcome);
      return is_allowed ? 0 : exit_code_of(refusal);
    }
    Value shown{{"claims", outcome["claims"]}};
    if (is_allowed)
      shown.set("user", outcome["user"])
          .set("groups", outcome["groups"])
          .set("role", outcome["role"])
          .set("rules", previewed_rules(outcome["rules"]));
    cli_.terminal.out(details_text(shown, cli_.clock.wall(), cli_.terminal) +
                      "dry run: you were not logged in, and nothing was changed\n");
    // A returned error would get --dry-run in its hint, whose commands are for an administrator.
    return is_allowed ? 0 : print_error(cli_.terminal, cli_.output, refusal);
  }

  const Invocation& args_;
  CliContext& cli_;
  FirstContact& node_;
  const std::string context_;
  SsoListener listener_;
  SavedSso fresh_;
};

}  // namespace

Result<int> log_in_by_sso(const Invocation& args, CliContext& cli) {
  const Result<std::string> hash = read_ca_hash(args);
  if (!hash) return fail(hash.error());
  const auto timeout = args.duration("timeout", std::chrono::seconds(30));
  if (!timeout) return fail(timeout.error());
  const Result<Contexts> contexts = read_contexts(cli.environment.config_dir);
  const Result<std::string> address = contexts ? prepare_login(args, cli, *contexts) : fail(contexts.error());
  if (!address) return fail(address.error());
  FirstContact node(
      cli, {*address, *hash, *timeout,
            "check the address and the hash, which changes when the CA is replaced; an administrator "
            "can print the whole command with 'p2p_admin sso show'"});
  // The certificate tells the cluster, and thus which login the new one replaces.
  if (auto offer = node.get("/auth/sso"); !offer) return fail(offer.error());
  const Result<std::string> context = sso_context_name(args, cli.environment, *contexts, node);
  if (!context) return fail(context.error());
  return SsoSignIn(args, cli, node, *context).run();
}

}  // namespace p2p
