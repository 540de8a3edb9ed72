#include "cli/commands/node/managed_file.hpp"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/commands/setup/packaged_node.hpp"
#include "client/p2p_client.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/start/late_address.hpp"
#include "node/start/network_start.hpp"
#include "pki/public_certificate.hpp"
#include "state/network_files.hpp"

namespace p2p {

ManagedFile::ManagedFile(ConfigSources sources, CliContext& cli)
    : sources_(std::move(sources)),
      is_packaged_(is_packaged_program() && packaged_user()->uid == ::geteuid() &&
                   ::access("/run/systemd/system/", F_OK) == 0) {
  if (is_packaged_) {
    sources_.managed_file = packaged_managed_file(sources_.role);
  } else if (Result<Config> config = sources_.read()) {
    state_dir_ = config->state_dir;
    if (!config->port && ::access(state_dir_.c_str(), F_OK) == 0) (void)add_network_defaults(*config);
    if (const auto port = config->port.value_or(sources_.role == "worker" ? 0 : default_port); port != 0)
      sources_.managed_file = own_managed_file(state_dir_, port);
  }
  store = {.is_read_at_start = !sources_.managed_file.empty(),
           .adopt =
               [this](std::uint16_t port) {
                 if (!is_packaged_) sources_.managed_file = own_managed_file(state_dir_, port);
               },
           .load = [this] { return ManagedSettings::read(sources_.managed_file); },
           .save = std::bind_front(&ManagedFile::save, this),
           .check = [this, &cli](const ManagedSettings::Texts& values) { return check(values, cli); }};
}

Result<Config> ManagedFile::read(std::optional<ManagedSettings::Texts> values) {
  const std::lock_guard lock(mutex_);
  sources_.managed_values = std::move(values);
  Result<Config> config = sources_.read();
  if (!config) return config;
  const Result<void> checked = P2PAdminSystem::check(*config);
  return checked ? std::move(config) : fail(checked.error());
}

Result<Config> ManagedFile::check(const ManagedSettings::Texts& values, CliContext& cli) {
  if (is_packaged_ && ::access("/run/p2p-admin-root.sock", F_OK) != 0)
    return fail(Errc::forbidden,
                "changing settings needs root, and this machine was set up without --allow-root; to "
                "allow it, run there: systemctl enable --now p2p-admin-root.socket");
  Result<Config> config = read(values);
  if (config) config->notify_socket.clear();  // so nothing waits for a late address
  const auto print = [&cli](const std::string& text) { cli.terminal.err(text); };
  Result<void> valid = config ? await_own_address(*config, true, cli.clock, print) : fail(config.error());
  if (valid && (values.contains("tls.cert") || values.contains("tls.key")))
    valid = check_certificate(*config, cli.clock.wall());
  if (!valid)
    return fail(Errc::invalid_params, fmt::to_string(fmt::join(config_errors(valid.error()), "; ")));
  for (const auto& [key, path] :
       {std::pair{"log.file", config->log_file}, {"audit.file", config->audit_file}}) {
    if (!is_managed(*config, key) || path.empty()) continue;
    constexpr int flags = O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC;
    if (UniqueFd(::open(path.c_str(), flags | O_EXCL, 0600)))
      ::unlink(path.c_str());
    else if (!UniqueFd(::open(path.c_str(), flags, 0600)))
      return fail(Errc::invalid_params, fmt::format("{}: the node cannot write {}", key, path));
  }
  (void)add_network_defaults(*config);  // only to say what an unset key becomes
  return config;
}

Result<void> ManagedFile::save(const ManagedSettings& settings) const {
  const std::string text = settings.text(), &path = sources_.managed_file;
  if (ManagedSettings{settings.values}.text().size() > ManagedSettings::max_bytes / 3)
    return fail(Errc::invalid_params, "the values of `config set` exceed 32 KiB; unset some");
  if (!is_packaged_) return write_atomically(path, text);
  const SystemClock clock;
  Loop loop(clock, nullptr);
  constexpr const char* script =
      R"(umask 022 && printf %s "$1" >"$0.new" && sync "$0.new" && mv "$0.new" "$0" && sync "${0%/*}")";
  const auto written =
      output_of(loop, {"p2p_as_root", "sh", "-c", script, path, text}, std::chrono::seconds(20));
  return written ? Result<void>()
                 : fail(Errc::unavailable, path + " cannot be written: " + written.error().message());
}

Result<void> check_certificate(const Config& config, WallTime now) {
  if (config.tls_cert.empty()) return {};
  const auto content_of = [](const std::string& path, Guard guard) -> Result<PemFile> {
    Result<GuardedFile> file = read_guarded(path, guard, max_pem_bytes);
    if (!file) return fail(Errc::invalid_params, path + ": " + file.error().message());
    return PemFile{path, Secret(std::move(file->text))};
  };
  const Result<PemFile> chain = content_of(config.tls_cert, Guard::readable);
  if (!chain) return fail(chain.error());
  const Result<PemFile> key = content_of(config.tls_key, Guard::secret);
  if (!key) return fail(key.error());
  const Result<PublicCertificate> certificate = read_public_certificate(*chain, *key, now);
  return certificate ? Result<void>() : fail(certificate.error());
}

}  // namespace p2p
