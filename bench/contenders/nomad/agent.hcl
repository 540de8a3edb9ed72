# Every agent of the benchmark. It contacts nothing but the other agents.
data_dir             = "/var/lib/nomad"
disable_update_check = true

consul {
  address          = "unix:///var/lib/nomad/no-consul.sock"
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}

client {
  enabled           = true
  network_interface = "eth0"
  cpu_total_compute = 4000

  # The machine's disk is as full as the host's.
  gc_disk_usage_threshold = 100

  options = {
    "driver.allowlist"      = "raw_exec"
    "fingerprint.allowlist" = "arch,cgroup,cpu,host,memory,network,nomad,signal,storage"
    "fingerprint.denylist"  = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
  }
}

plugin "raw_exec" {
  config {
    enabled = true
  }
}
