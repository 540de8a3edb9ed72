# program_sides.py fills in the words between @ signs.
job "@name@" {
  constraint {
    attribute = "${node.unique.name}"
    operator  = "regexp"
    value     = "@nodes@"
  }

  group "web" {
    count = @copies@

    # As with p2p_admin, copies run on different machines.
    spread {
      attribute = "${node.unique.name}"
      weight    = 100
    }

    network {
      port "http" {}
    }

    update {
      max_parallel     = 1
      canary           = 1
      auto_promote     = true
      auto_revert      = true
      min_healthy_time = "@healthy@s"
      healthy_deadline = "@deadline@s"

      # Fail at the first unhealthy allocation.
      progress_deadline = "0s"
    }

    migrate {
      min_healthy_time = "@healthy@s"
    }

    @restart@

    task "web" {
      driver         = "raw_exec"
      shutdown_delay = "@linger@s"
      kill_timeout   = "30s"

      config {
        command = "/usr/bin/python3"
        args    = ["/srv/web.py", "--version=@version@", "--status=@status@"]
      }

      env {
        HOST = "${NOMAD_IP_http}"
        PORT = "${NOMAD_PORT_http}"
      }

      # The default would restart all copies within five seconds. A deployment brings a new secret to one at a time.
      template {
        data        = "KEY={{ with nomadVar \"nomad/jobs\" }}{{ .KEY }}{{ end }}"
        destination = "secrets/env"
        env         = true
        change_mode = "noop"
      }

      # Native discovery lists unhealthy instances too, so the tags keep canaries out of nginx.
      service {
        provider    = "nomad"
        name        = "@name@"
        port        = "http"
        tags        = ["live"]
        canary_tags = ["canary"]

        check {
          type     = "http"
          path     = "/health"
          interval = "1s"
          timeout  = "3s"
        }
      }
    }
  }
}
