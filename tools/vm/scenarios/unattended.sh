# What the node does while nobody acts: between two printed steps, and after a power cut.
check 'the node comes up' 'kubelet --version; mark; cp $K/config.yaml .'

# takes ACTION takes a step from the JSON answer.
takes() {
	local action=$1
	field() { jq -r ".$1" <<<"$action"; }
	echo "step: $(field text)"
	case $(field kind) in
	set-config) echo "$(field field): $(field yaml)" >>"$(field file)" ;;
	run-fix) eval "$(field run) --yes" ;;
	start-service) systemctl start kubelet ;;
	*) eval "$(field run)" ;;
	esac
}
# systemd restarts a failing kubelet after 10 seconds. Only ckpt fix, and no kubelet, may write the CPU file anew.
check 'a pause of 15 seconds after each step' '
	sed -i "/^reservedMemory:/,\$d" $K/config.yaml; systemctl restart kubelet; await is auto-restart
	rm $CPU $MEM
	exits 1 ckpt verify
	mapfile -t actions < <(ckpt verify -o json | jq -c ".answers[].actions[] | select(.instead | not)")
	for action in "${actions[@]}"; do
		takes "$action"; sleep 15
		test -e $K/ckpt-fix.log -o ! -e $CPU
	done
	is running; same; exits 0 ckpt verify --strict'

cp config.yaml $K
systemctl enable ckpt-boot
systemctl stop kubelet
truncate -s 0 $K/{dra_manager,allocated_pods,actuated_pods}_state

#boot
check 'a boot with empty allocation files' '
	healed; says dra_manager_state; says allocated_pods_state; says actuated_pods_state
	up; exits 0 ckpt verify --strict'
