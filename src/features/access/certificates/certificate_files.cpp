#include "access/certificates/certificate_files.hpp"

#include <algorithm>

#include "base/secrets/digest.hpp"
#include "base/threads/pool_job.hpp"
#include "config/guarded_file.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes check_interval{1};
constexpr std::chrono::days warning_interval{1}, longest_margin{14};

}  // namespace

Result<void> check_certificate_paths(const Config& config) {
  if (config.tls_cert.empty() == config.tls_key.empty()) return {};
  return fail(Errc::invalid_params, config.tls_cert.empty()
                                        ? "tls.key is set without tls.cert: set both, or neither"
                                        : "tls.cert is set without tls.key: set both, or neither");
}

WallTime renewal_deadline(WallTime valid_from, WallTime valid_until) {
  return valid_until - std::min<WallTime::duration>(longest_margin, (valid_until - valid_from) / 3);
}

CertificateFiles::Found CertificateFiles::read(const std::string& certificate, const std::string& key,
                                               std::string_view used, WallTime now) {
  Sha256 digest;
  digest.add(certificate).add("\n").add(key).add("\n");
  std::string warning;
  const auto content_of = [&digest, &warning](const std::string& path, Guard guard) -> Result<PemFile> {
    Result<GuardedFile> file = read_guarded(path, guard, max_pem_bytes);
    digest.add(file ? file->text : file.error().message());
    if (!file) return fail(Errc::invalid_params, path + ": " + file.error().message());
    if (!file->warning.empty()) warning = path + ": " + file->warning;
    return PemFile{path, Secret(std::move(file->text))};
  };
  const Result<PemFile> chain = content_of(certificate, Guard::readable),
                        private_key = content_of(key, Guard::secret);
  Found found{std::string(as_text(digest.finish())), fail(Errc::conflict, "is already in use"),
              std::move(warning)};
  if (found.digest == used) return found;
  found.certificate = !chain         ? fail(chain.error())
                      : !private_key ? fail(private_key.error())
                                     : read_public_certificate(*chain, *private_key, now);
  return found;
}

void CertificateFiles::start(const Config& config) {
  certificate_path_ = config.tls_cert;
  key_path_ = config.tls_key;
  if (!certificate_path_.empty())
    on_read(read(certificate_path_, key_path_, used_, loop_.clock().wall()), Reporting::at_once);
  loop_.post_at(loop_.clock().now() + check_interval, [this] { check_every_minute(); });
}

void CertificateFiles::reload(const Config& config) {
  if (auto checked = check_certificate_paths(config); !checked)
    return log_.error("Main", "certificate: {}; the previous tls.cert and tls.key stay in effect",
                      checked.error().message());
  certificate_path_ = config.tls_cert;
  key_path_ = config.tls_key;
  if (!certificate_path_.empty()) return read_later(Reporting::at_once);
  clear_problem();
  if (used_.empty() || !use_(nullptr)) return;
  used_.clear();
  dns_names_.clear();
  log_.info("Main", "certificate: tls.cert is no longer set; browsers get the cluster's certificate");
}

void CertificateFiles::check_every_minute() {
  loop_.post_at(loop_.clock().now() + check_interval, [this] { check_every_minute(); });
  if (certificate_path_.empty()) return;
  read_later(Reporting::patient);
  warn_before_end();
}

void CertificateFiles::read_later(Reporting reporting) {
  run_on_pool(
      loop_, alive_,
      [certificate = certificate_path_, key = key_path_, used = used_, now = loop_.clock().wall()] {
        return read(certificate, key, used, now);
      },
      [this, reporting, certificate = certificate_path_](Found found) {
        if (certificate == certificate_path_) on_read(std::move(found), reporting);
      });
}

void CertificateFiles::on_read(Found found, Reporting reporting) {
  if (found.digest == used_) return clear_problem();
  if (found.certificate)
    if (auto used = use_(&*found.certificate); !used)
      found.certificate = fail(Errc::invalid_params, certificate_path_ + ": " + used.error().message());
  if (!found.certificate) return report(found, reporting);
  used_ = std::move(found.digest);
  clear_problem();
  dns_names_ = found.certificate->dns_names;
  valid_from_ = found.certificate->valid_from;
  valid_until_ = found.certificate->valid_until;
  const std::string& names = found.certificate->names;
  log_.info("Main", "certificate: serving {}{} to browsers, valid until {}", certificate_path_,
            names.empty() ? "" : " for " + names, rfc3339(valid_until_));
  if (!found.warning.empty()) log_.warn("Main", "certificate: {}", found.warning);
  warned_at_ = {};
  warn_before_end();
}

void CertificateFiles::report(const Found& found, Reporting reporting) {
  const bool is_new = std::exchange(suspected_, found.digest) != found.digest;
  if (reporting == Reporting::patient && (is_new || reported_ == found.digest)) return;
  reported_ = found.digest;
  problem_ = found.certificate.error().message();
  log_.error("Main", "certificate: {} ({})", problem_,
             used_.empty() ? "until you fix this, browsers get the cluster's certificate"
                           : "until you fix this, the previous certificate stays in use");
}

/// The same fault must be reported again if it returns.
void CertificateFiles::clear_problem() {
  problem_.clear();
  suspected_.clear();
  reported_.clear();
}

void CertificateFiles::warn_before_end() {
  const WallTime now = loop_.clock().wall();
  if (!ends_soon() || now - warned_at_ < warning_interval) return;
  warned_at_ = now;
  log_.warn("Main", "certificate: {} {}; renew it", certificate_path_, end_text());
}

std::string CertificateFiles::end_text() const {
  return (loop_.clock().wall() < valid_until_ ? "expires at " : "expired at ") + rfc3339(valid_until_);
}

std::vector<FeatureProblem> CertificateFiles::problems() const {
  if (problem_.empty() && !ends_soon()) return {};
  std::string text = problem_;
  if (problem_.empty())
    text = "tls.cert " + end_text() + "; renew " + certificate_path_;
  else if (used_.empty())
    text += " (browsers get the cluster's certificate instead of tls.cert)";
  else
    text += " (the previous tls.cert stays in use, and " + end_text() + ")";
  return {make_problem(ProblemCode::browser_certificate, {text})};
}

}  // namespace p2p
