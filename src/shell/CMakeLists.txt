p2p_folder(shell)
